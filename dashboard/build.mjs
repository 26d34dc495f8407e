// SPDX-License-Identifier: Apache-2.0
//
// node dashboard/build.mjs OUTPUT.c VERSION
// Bundles the dashboard, and writes it with the OpenAPI document as the table of src/http/assets.h.
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { buildSync } from "esbuild";
import { parse } from "yaml";

const [output, version] = process.argv.slice(2);

const openapi = parse(readFileSync("src/http/openapi.yaml", "utf8"), { merge: true, maxAliasCount: -1 });
openapi.info.version = version;

const { outputFiles, metafile } = buildSync({
    entryPoints: ["dashboard/src/main.tsx"],
    outdir: "bundle",
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2022",
    metafile: true,
    write: false,
});
const bundled = (suffix) => outputFiles.find(({ path }) => path.endsWith(suffix)).contents;

const packages = new Set(
    Object.keys(metafile.inputs).flatMap((path) => path.match(/^node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []),
);
const licenseOf = (path) => readFileSync([`${path}/LICENSE`, `${path}/LICENSE.md`].find(existsSync), "utf8");
const licenses = [...packages].map((path) => `${path}\n\n${licenseOf(path)}`);

const assets = [
    ["/", "text/html; charset=utf-8", readFileSync("dashboard/index.html")],
    ["/icon.svg", "image/svg+xml", readFileSync("dashboard/icon.svg")],
    ["/main.js", "text/javascript", bundled(".js")],
    ["/main.css", "text/css", bundled(".css")],
    ["/licenses.txt", "text/plain; charset=utf-8", licenses.join("\n")],
    ["/v1/openapi.json", "application/json", JSON.stringify(openapi)],
];

function row([path, mediaType, content]) {
    const bytes = Buffer.from(content);
    const etag = createHash("sha256").update(bytes).digest("hex").slice(0, 16);
    const literal = bytes
        .toString("latin1")
        .replace(/[^ -~]|["\\?]/g, (byte) => "\\" + byte.charCodeAt(0).toString(8).padStart(3, "0"));
    return `{"${path}", "${mediaType}", "\\"${etag}\\"", "${literal}", ${bytes.length}},\n`;
}

writeFileSync(
    output,
    `#include "http/assets.h"\nconst HttpAsset http_assets[] = {\n${assets.map(row).join("")}{0}};\n`,
);
