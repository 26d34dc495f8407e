// SPDX-License-Identifier: Apache-2.0
//
// Signing in with the server's OpenID Connect provider: the authorization code flow with PKCE, as a
// public client, and the renewal of its tokens. The server verifies each token and chooses the role.
import { Client, DatabaseError } from "dbaspot";
import * as oauth from "oauth4webapi";
import { BASE_URL, type Login } from "./session";

/** What /v1/oidc answers. */
export interface Provider {
    provider: oauth.AuthorizationServer;
    client_id: string;
    scope: string;
    audience: string;
}

/** What the tab remembers while it is at the provider. */
interface Attempt {
    state: string;
    verifier: string;
    database: string;
    hash: string;
}

const ATTEMPT = "sign-in attempt";
const SIGNED_OUT = "signed out";
/** The share of a token's lifetime after which it is renewed. */
const RENEWAL_POINT = 0.75;
/** The server names only endpoints that have HTTPS or are on loopback. */
const ON_LOOPBACK = { [oauth.allowInsecureRequests]: true };

/** Undefined if the server offers none. */
export async function findProvider(): Promise<Provider | undefined> {
    const answer = (await (await fetch(`${BASE_URL}v1/oidc`)).json()) as Provider & { error?: Error };
    if (answer.error) throw new Error(answer.error.message);
    return answer.client_id ? answer : undefined;
}

async function requireProvider(): Promise<Provider> {
    const found = await findProvider();
    if (!found) throw new Error("The server no longer offers an identity provider.");
    return found;
}

/** Leaves for the provider's page. */
export async function startSignIn({ provider, client_id, scope, audience }: Provider, database: string) {
    if (!isSecureContext) throw new Error("Signing in with an identity provider needs HTTPS.");
    const state = oauth.generateRandomState();
    const verifier = oauth.generateRandomCodeVerifier();
    const url = new URL(provider.authorization_endpoint!);
    const parameters = {
        response_type: "code",
        client_id,
        scope,
        state,
        redirect_uri: BASE_URL,
        code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
        code_challenge_method: "S256",
        ...(audience !== client_id && { audience }),
        ...(localStorage.getItem(SIGNED_OUT) && { prompt: "login" }),
    };
    for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
    const attempt: Attempt = { state, verifier, database, hash: location.hash };
    sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
    location.assign(url);
}

/** The provider's own session goes on, so the next sign-in asks it to check the user again. */
export const noteSignOut = () => localStorage.setItem(SIGNED_OUT, "yes");

async function roleOf(token: string, database: string): Promise<string> {
    const client = new Client({ url: BASE_URL, token, database, retries: 0 });
    const { rows } = await client.query<{ name: string }>("SELECT session_user AS name", [], {
        consistency: "eventual",
    });
    return rows[0]!.name;
}

/** Some providers' access tokens are opaque or lack the groups, so the ID token is the second choice. */
async function toLogin(tokens: oauth.TokenEndpointResponse, database: string, refreshToken?: string): Promise<Login> {
    let token = tokens.access_token;
    let lifetime = tokens.expires_in;
    const user = await roleOf(token, database).catch((error: Error) => {
        if (!tokens.id_token || !(error instanceof DatabaseError) || !error.sqlstate.startsWith("28")) throw error;
        const { exp, iat } = oauth.getValidatedIdTokenClaims(tokens)!;
        token = tokens.id_token;
        lifetime = exp - iat;
        // 28000 says more than 28P01: the token is valid, but has no role.
        return roleOf(token, database).catch((second: Error) =>
            Promise.reject(error.sqlstate === "28000" ? error : second),
        );
    });
    const renewAt = lifetime && Date.now() + lifetime * 1000 * RENEWAL_POINT;
    return { token, user, database, grant: { refreshToken: tokens.refresh_token ?? refreshToken, renewAt } };
}

/** Gives the provider's reason in place of the library's general message. */
function explain(error: Error): never {
    if (error instanceof oauth.AuthorizationResponseError || error instanceof oauth.ResponseBodyError)
        throw new Error(`The identity provider refused: ${error.error_description ?? error.error}`);
    throw error;
}

/** Whether the provider has just sent the browser back. */
export function isReturning(): boolean {
    const answer = new URLSearchParams(location.search);
    return answer.has("state") && (answer.has("code") || answer.has("error"));
}

export async function finishSignIn(): Promise<Login> {
    const answer = new URLSearchParams(location.search);
    const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT) ?? "null") as Attempt | null;
    sessionStorage.removeItem(ATTEMPT);
    history.replaceState(null, "", BASE_URL + (attempt?.hash ?? ""));
    if (answer.get("state") !== attempt?.state) throw new Error("This tab did not start that sign-in. Try again.");
    const { provider, client_id } = await requireProvider();
    const client = { client_id };
    try {
        const parameters = oauth.validateAuthResponse(provider, client, answer, attempt.state);
        const response = await oauth.authorizationCodeGrantRequest(
            provider,
            client,
            oauth.None(),
            parameters,
            BASE_URL,
            attempt.verifier,
            ON_LOOPBACK,
        );
        const login = await toLogin(
            await oauth.processAuthorizationCodeResponse(provider, client, response),
            attempt.database,
        );
        localStorage.removeItem(SIGNED_OUT);
        return login;
    } catch (error) {
        return explain(error as Error);
    }
}

async function refresh(refreshToken: string, database: string): Promise<Login> {
    const { provider, client_id } = await requireProvider();
    const client = { client_id };
    const response = await oauth.refreshTokenGrantRequest(provider, client, oauth.None(), refreshToken, ON_LOOPBACK);
    return toLogin(await oauth.processRefreshTokenResponse(provider, client, response), database, refreshToken);
}

let renewal: Promise<Login> | undefined;

/** Calls that overlap share one request, since a refresh token may be good for one use only. */
export function renew(refreshToken: string, database: string): Promise<Login> {
    return (renewal ??= refresh(refreshToken, database).finally(() => (renewal = undefined)));
}
