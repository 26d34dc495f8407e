// SPDX-License-Identifier: Apache-2.0
//
// Signing in with the identity provider of identity.py, where a user's name chooses the kind of token.
import assert from "node:assert/strict";
import { URL } from "node:url";
import { browser, click, facts, open, page, run, scenario, see, shot, signIn } from "./browser.mjs";

const { server, withoutClient, issuer } = facts;
const BUTTON = "Sign in with your identity provider";

/** Returns the parameters that the provider got. */
async function leaveForProvider() {
    await click(BUTTON);
    await page.waitForURL(`${issuer}/**`);
    return new URL(page.url()).searchParams;
}

async function continueAs(user) {
    await page.getByLabel("User").fill(user);
    await click("Continue");
}

async function signInAs(user) {
    await leaveForProvider();
    await continueAs(user);
}

await scenario("there is no button without oidc_client_id", undefined, async () => {
    await Promise.all([page.waitForResponse("**/v1/oidc"), page.goto(withoutClient.url)]);
    await signIn("clerk", "wrong");
    await see("password authentication failed");
    assert.equal(await page.getByText(BUTTON).count(), 0);
});

await scenario("signing in and out", undefined, async () => {
    await page.goto(`${server.url}/#console`);
    await see(BUTTON);
    await shot("sign-in with a provider");
    const request = await leaveForProvider();
    assert.deepEqual([request.get("code_challenge_method"), request.get("prompt")], ["S256", null]);
    await continueAs("ann");
    await run("SELECT current_user || ' is ' || dbaspot.request_attribute('claim.sub')");
    await see("clerk is ann");
    assert.equal(page.url(), `${server.url}/#console`);
    await page.reload();
    await click("Sign out clerk");
    await see(BUTTON);
    assert.equal(await page.evaluate("sessionStorage.login"), "null");
    assert.equal((await leaveForProvider()).get("prompt"), "login");
});

await scenario("an ID token stands in for an opaque access token", server, async () => {
    await signInAs("opaque");
    await see("Sign out clerk");
});

await scenario("refusals are explained", server, async () => {
    await signInAs("refused");
    await see("The identity provider refused: access_denied");
    await signInAs("stranger");
    await see("oidc_roles maps the token to no role");
});

await scenario("an answer with another state is refused", server, async () => {
    const request = await leaveForProvider();
    request.set("state", "another");
    await page.goto(`${issuer}/authorize?${request}&user=ann`);
    await see("This tab did not start that sign-in");
    assert.equal(page.url(), `${server.url}/`);
});

await scenario("an expired token ends the session", server, async () => {
    await signInAs("brief");
    await see("Sign out clerk");
    await see("Your session has ended");
});

await scenario("a token is renewed, also after it has expired", server, async () => {
    const renewal = () => page.waitForResponse((r) => r.request().postData()?.includes("refresh_token") && r.ok());
    await signInAs("brief-renewable");
    await open("Console");
    await run("SELECT 'out' || 'lasted' FROM pg_sleep(7)");
    await see("outlasted");
    await page.route(`${issuer}/token`, (route) => route.abort(), { times: 1 });
    await renewal();
    await renewal();
    await run("SELECT 'still' || ' here'");
    await see("still here");
});

await browser.close();
