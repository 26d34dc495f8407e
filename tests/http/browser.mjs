// SPDX-License-Identifier: Apache-2.0
//
// What the dashboard's tests share: Chromium, a user's steps, SQL from outside, and further servers.
// Each scenario also fails on a script error or an outside request. dashboard_test.py runs them.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { chromium } from "playwright-core";

export const facts = JSON.parse(process.env.CLUSTER);
export const MARKUP = "<img src=x onerror=alert(1)>";
const { program, password, directory } = facts;
const QUIET = ["gpu", "quic", "sync", "background-networking", "component-update"].map((name) => `--disable-${name}`);
export const browser = await chromium.launch({ executablePath: facts.browser, args: [...QUIET, "--no-first-run"] });
export let page;

export const click = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
export const open = (name) => page.getByRole("navigation").getByRole("link", { name }).click();
export const panel = (name) => page.getByRole("region", { name, exact: true });
export const see = (text, within = page) => within.getByText(text).first().waitFor();
export const miss = (text, within = page) => within.getByText(text).first().waitFor({ state: "detached" });
export const cellsOf = (row) => row.getByRole("cell").allInnerTexts();

export async function shot(name) {
    assert.equal(await page.locator("main img").count(), 0, "markup became an element");
    if (process.env.SCREENSHOTS)
        await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png`, fullPage: true });
}

export async function signIn(user, secret = password) {
    await page.getByLabel("User").fill(user);
    await page.getByLabel("Password").fill(secret);
    await click("Sign in");
}

export async function run(script, button = "Run") {
    await page.getByLabel("SQL").press("Control+a");
    await page.keyboard.insertText(script);
    await page.keyboard.press("Escape");
    await click(button);
}

export async function download(button) {
    const [file] = await Promise.all([page.waitForEvent("download"), click(button)]);
    return readFileSync(await file.path(), "utf8");
}

/** Answers the question that `action` raises, and returns its text. */
export async function answer(accepts, action) {
    const asked = page.waitForEvent("dialog").then(async (dialog) => {
        await (accepts ? dialog.accept() : dialog.dismiss());
        return dialog.message();
    });
    return (await Promise.all([asked, action()]))[0];
}

export async function until(condition, what) {
    for (const deadline = Date.now() + 60_000; !(await condition()); await pause(100))
        assert.ok(Date.now() < deadline, `waited too long for ${what}`);
}

const PSQL = ["-XqAt", "-v", "ON_ERROR_STOP=1"];
const children = [];

/** What psql prints for the statements. */
export function psql(server, ...statements) {
    const { status, stdout, stderr } = spawnSync("psql", [
        ...PSQL,
        server.sql,
        ...statements.flatMap((text) => ["-c", text]),
    ]);
    assert.equal(status, 0, `${stderr}`);
    return `${stdout}`.trimEnd();
}

/** Another user's session. `send` does not wait, and `errors` has what has failed. */
export async function session(server) {
    const child = spawn("psql", ["-XqAt", server.sql]);
    const send = (text) => child.stdin.write(`${text};\n`);
    children.push(child);
    child.stdin.on("error", () => undefined);
    send("SELECT pg_backend_pid()");
    const pid = Number(await once(child.stdout, "data"));
    const isIn = (condition) =>
        psql(server, `SELECT 1 FROM pg_stat_activity WHERE pid = ${pid} AND ${condition}`) === "1";
    const self = { pid, errors: "", send, isIn, reaches: (condition) => until(() => isIn(condition), condition) };
    child.stderr.on("data", (text) => (self.errors += text));
    return self;
}

export const command = (...words) => spawnSync(program, words, { encoding: "utf8" });

/** A server that ends with the scenario. The same name gives the same data directory. */
export async function startServer(name, ...flags) {
    mkdirSync(directory, { recursive: true });
    const ports = ["--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"];
    const child = spawn(program, [
        "server",
        "--data",
        `${directory}/${name}`,
        ...ports,
        "--auth",
        "trust",
        "--threads",
        "2",
        ...flags,
    ]);
    let log = "";
    children.push(child);
    child.stderr.on("data", (text) => (log += text));
    await until(() => {
        assert.equal(child.exitCode, null, log);
        return /listening on 127.*\n/.test(log);
    }, "the server's start");
    const port = /listening on 127.0.0.1:(\d+)/.exec(log)[1];
    const server = {
        url: /serving (https?:\/\/[\d.:]+\d)/.exec(log)[1],
        sql: `postgresql://postgres@127.0.0.1:${port}/postgres`,
    };
    if (!flags.includes("--standby-of")) psql(server, `ALTER ROLE postgres PASSWORD '${password}'`);
    return { ...server, kill: () => Promise.all([once(child, "exit"), child.kill("SIGKILL")]) };
}

/** Opens the server's dashboard. Without a server, `body` starts one and goes there. ONLY=REGEX selects scenarios. */
export function scenario(name, server, body) {
    if (!new RegExp(process.env.ONLY ?? "").test(name)) return undefined;
    return test(name, async () => {
        const problems = [];
        // The time zone is far from UTC, and the certificate of the HTTPS scenario is self-signed.
        const options = { viewport: { width: 1280, height: 730 }, timezoneId: "Asia/Kolkata", ignoreHTTPSErrors: true };
        page = await browser.newPage({ ...options, baseURL: server?.url });
        const origin = (url) => url.replace(/^blob:/, "").split("/")[2];
        page.on("pageerror", (error) => problems.push(error.stack));
        page.on("request", (request) => {
            if (request.url() === `${facts.issuer}/token`) return;
            if (!request.isNavigationRequest() && origin(request.url()) !== origin(page.url()))
                problems.push(request.url());
        });
        page.on("console", (line) => line.text().includes("Content Security") && problems.push(line.text()));
        if (server) await page.goto("/");
        try {
            await body();
        } finally {
            await shot(`end of ${name}`);
            await page.close();
            for (const child of children.splice(0)) child.kill("SIGKILL");
            assert.deepEqual(problems, []);
        }
    });
}
