// SPDX-License-Identifier: Apache-2.0
//
// Every page, through a follower of a sharded cluster under load, with and without privileges.
import assert from "node:assert/strict";
import { browser, click, facts, miss, open, page, panel, psql, scenario, see, shot, signIn } from "./browser.mjs";

const { server } = facts;
const slowStatement = () =>
    psql(server, "SELECT min(queryid) FROM pg_stat_statements WHERE query ~ '^SELECT sum.total'");

async function check(name) {
    await page.waitForResponse("**/v1/sql");
    await miss("Loading…");
    await page.locator(".chart:empty").first().waitFor({ state: "detached" });
    if (name === "admin-table") assert.equal(await panel("Rows").getByRole("button", { name: "Edit" }).count(), 50);
    await shot(name);
    const refusals = name === "plain-table" ? ["Not permitted: 42501 permission denied for table sale"] : [];
    assert.deepEqual(await page.getByRole("alert").allInnerTexts(), refusals, name);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 1280, name);
}

for (const [prefix, user] of Object.entries({ plain: "clerk", admin: "postgres" }))
    await scenario(`every page as ${user}`, server, async () => {
        await signIn(user);
        await see("Sign out");
        for (const name of await page.getByRole("navigation").getByRole("link").allInnerTexts()) {
            await open(name.trim());
            await check(`${prefix}-${name.trim().toLowerCase()}`);
        }
        const details = {
            node: `node/${psql(server, "SELECT min(id) FROM dbaspot.nodes")}`,
            statement: `statement/${slowStatement()}`,
            role: "roles/clerk",
            table: "tables/sale",
        };
        for (const [name, address] of Object.entries(details)) {
            await page.goto(`/#${address}`);
            await check(`${prefix}-${name}`);
        }
    });

await scenario("a suggestion needs the privileges of its statement", server, async () => {
    psql(server, `CREATE ROLE watcher LOGIN PASSWORD '${facts.password}' IN ROLE pg_monitor`);
    await signIn("watcher");
    await see("Sign out");
    await page.goto(`/#statement/${slowStatement()}`);
    await see("permission denied for table sale", panel("Suggested indexes in postgres"));
});

await scenario("a suggested index is built, and no longer suggested", server, async () => {
    const suggestions = () => panel("Suggested indexes in postgres");
    await signIn("postgres");
    await open("Activity");
    await panel("Top statements").getByRole("link", { name: "SELECT sum(total)" }).first().click();
    await see(/^\d\d(\.\d)? %$/, suggestions().getByRole("row", { name: "CREATE INDEX ON public.sale (customer)" }));
    await click("Prepare in console");
    await click("Run");
    await see("CREATE INDEX", page.locator("section.panel:not(:has(.editor))"));
    await page.goBack();
    await see("No index was found", suggestions());
});

await browser.close();
