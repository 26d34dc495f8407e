// SPDX-License-Identifier: Apache-2.0
//
// OpenID Connect's authorization code flow with PKCE. A library such as oidc-client-ts adds renewal and sign-out.
const redirect_uri = location.origin + location.pathname;
const discover = async (issuer) =>
    (await fetch(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`)).json();
const base64url = (bytes) =>
    btoa(String.fromCharCode(...new Uint8Array(bytes)))
        .replaceAll("+", "-")
        .replaceAll("/", "_")
        .replaceAll("=", "");
const secret = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** Leaves for the provider's page. */
export async function signIn({ issuer, clientId }) {
    const attempt = { state: secret(), verifier: secret() };
    sessionStorage.setItem("attempt", JSON.stringify(attempt));
    const query = new URLSearchParams({
        response_type: "code",
        scope: "openid",
        client_id: clientId,
        redirect_uri,
        state: attempt.state,
        code_challenge: base64url(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier))),
        code_challenge_method: "S256",
    });
    location.assign(`${(await discover(issuer)).authorization_endpoint}?${query}`);
}

/** The access token, if the provider has just sent the browser back. */
export async function finishSignIn({ issuer, clientId }) {
    const answer = new URLSearchParams(location.search);
    const attempt = JSON.parse(sessionStorage.getItem("attempt"));
    if (!answer.has("code") || answer.get("state") !== attempt?.state) return undefined;
    sessionStorage.removeItem("attempt");
    history.replaceState(null, "", redirect_uri);
    const body = new URLSearchParams({
        grant_type: "authorization_code",
        client_id: clientId,
        redirect_uri,
        code: answer.get("code"),
        code_verifier: attempt.verifier,
    });
    const response = await fetch((await discover(issuer)).token_endpoint, { method: "POST", body });
    return (await response.json()).access_token;
}
