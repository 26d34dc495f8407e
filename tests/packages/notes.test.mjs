// SPDX-License-Identifier: Apache-2.0
//
// Two users of examples/notes, each in a browser context of their own. examples_test.py starts the servers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { chromium } from "playwright-core";

const args = ["--disable-gpu", "--disable-quic", "--disable-sync", "--disable-background-networking"];
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args });

async function signIn(user) {
    const page = await browser.newPage();
    await page.goto(process.env.SITE);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByLabel("User").fill(user);
    await page.getByRole("button", { name: "Continue" }).click();
    return page;
}

async function add(page, body, isPublic) {
    await page.getByLabel("Note").fill(body);
    await page.getByLabel("Public").setChecked(isPublic);
    await page.getByRole("button", { name: "Add" }).click();
    await page.getByText(body).waitFor();
}

await test("each user sees their own and the public notes, live", async () => {
    const [ann, bob] = [await signIn("ann"), await signIn("bob")];
    await add(ann, "a secret", false);
    await add(ann, "<b>news</b>", true);
    await bob.getByText("news").waitFor();
    assert.deepEqual(await bob.getByRole("listitem").allInnerTexts(), ["ann: <b>news</b>"]);
    await ann.getByRole("button", { name: "Delete" }).first().click();
    await bob.getByText("news").waitFor({ state: "detached" });
    await ann.getByText("a secret").waitFor();
});

await browser.close();
