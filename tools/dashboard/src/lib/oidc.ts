// Signs in at an OIDC issuer by the authorization code flow with PKCE (RFC 7636).
import { navigate, pageName, param, withQuery } from "./router";
import { secret, signOut, stored } from "./session";

export interface Issuer {
  issuer: string;
  client_id: string;
  has_client_secret: boolean;
  audience: string[];
  scopes: string[];
  authorization_endpoint: string | null;
  token_endpoint: string | null;
  end_session_endpoint: string | null;
  parameters: Record<string, string>;
}

interface Tokens {
  access_token?: string;
  id_token?: string;
  refresh_token?: string;
  error?: string;
  error_description?: string;
}

interface Claims {
  aud?: string | string[];
  iat?: number;
  exp?: number;
  nonce?: string;
}

interface Grant {
  issuer: Issuer;
  bearer: string;
  idToken?: string;
  refreshToken?: string;
  renewAtMs: number;
}

const RETRY_MS = 5000;
const HOME = `${location.origin}/ui/`;

/** What has to outlast the visit to the issuer. */
const pending = stored<{ issuer: Issuer; state: string; nonce: string; verifier: string; page: string }>("pending");
const grant = stored<Grant>("grant");
const currentGrant = () => (grant.peek()?.bearer === secret.peek() ? grant.peek() : undefined);
let renewal: Promise<void> | undefined;

secret.subscribe((value) => {
  if (!value) grant.value = undefined;
});

const base64url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** Unverified: the gateway checks the token that it is sent. An opaque token has no claims. */
function claimsOf(token = ""): Claims {
  try {
    return { ...(JSON.parse(atob(token.split(".")[1]?.replaceAll("-", "+").replaceAll("_", "/") ?? "")) as Claims) };
  } catch {
    return {};
  }
}

/** When the session's secret expires, if it is a token that says so. */
export function secretExpiry(): string | undefined {
  const { exp } = claimsOf(secret.value);
  return exp ? (new Date(exp * 1000).toJSON() ?? undefined) : undefined;
}

/** The gateway adds the client's secret, which a browser cannot keep. */
async function askGateway({ issuer }: Issuer, fields: Record<string, string>): Promise<Tokens> {
  const response = await fetch("/admin/issuers/token", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ ...fields, issuer }),
    signal: AbortSignal.timeout(10_000),
  });
  const body: unknown = await response.json();
  if (!response.ok) throw new Error((body as { error: { message: string } }).error.message);
  return body as Tokens;
}

async function askForTokens(issuer: Issuer, fields: Record<string, string>): Promise<Tokens> {
  if (issuer.has_client_secret) return askGateway(issuer, fields);
  const body = new URLSearchParams({ ...issuer.parameters, ...fields, client_id: issuer.client_id });
  const request = { method: "POST", body, signal: AbortSignal.timeout(10_000) };
  const tokens = (await fetch(issuer.token_endpoint ?? "", request)
    .then((response) => response.json())
    .catch(() => {
      throw new Error(`The issuer does not answer, or does not allow requests from ${location.origin}.`);
    })) as Tokens;
  if (tokens.error) throw new Error(`The issuer refused: ${tokens.error_description ?? tokens.error}`);
  return tokens;
}

/** The ID token serves where access tokens are opaque, if the operator has made the client's id an audience. */
function grantOf(issuer: Issuer, tokens: Tokens, before?: Grant): Grant {
  const isForGateway = (token?: string) =>
    [claimsOf(token).aud].flat().some((aud) => issuer.audience.includes(aud ?? ""));
  const bearer = [tokens.access_token, tokens.id_token].find(isForGateway);
  if (!bearer) {
    const named = [claimsOf(tokens.access_token).aud ?? []].flat().join(", ") || "none";
    const wanted = issuer.audience.join(" or ");
    throw new Error(`The issuer gave no token for the audience ${wanted}. Its access token names ${named}.`);
  }
  const { iat = Date.now() / 1000, exp = 0 } = claimsOf(bearer);
  return {
    issuer,
    bearer,
    idToken: tokens.id_token ?? before?.idToken,
    refreshToken: tokens.refresh_token ?? before?.refreshToken,
    renewAtMs: Date.now() + (exp - iat) * 750,
  };
}

export async function visitIssuer(issuer: Issuer) {
  if (!isSecureContext) throw new Error("Signing in at an issuer needs https, or localhost.");
  if (!issuer.authorization_endpoint) throw new Error("The gateway has not reached this issuer yet. Its log says why.");
  const [state, nonce, verifier] = [random(), random(), random()];
  const challenge = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier));
  pending.value = { issuer, state, nonce, verifier, page: location.pathname + location.search };
  location.assign(
    withQuery(issuer.authorization_endpoint, {
      ...issuer.parameters,
      response_type: "code",
      client_id: issuer.client_id,
      redirect_uri: HOME,
      scope: [...new Set(["openid", ...issuer.scopes])].join(" "),
      state,
      nonce,
      code_challenge: base64url(new Uint8Array(challenge)),
      code_challenge_method: "S256",
    }),
  );
}

/** Returns the token, if this page load is the issuer's redirect. */
export async function returnFromIssuer(): Promise<string | undefined> {
  const [state, code, iss] = [param("state"), param("code"), param("iss")];
  const error = param("error_description") || param("error");
  const begun = pending.peek();
  if (location.pathname !== "/ui/" || !state || !(code || error)) return undefined;
  pending.value = undefined;
  navigate(begun?.page ?? "/ui/", "replaceState");
  // RFC 9207: the code of one issuer is never sent to another.
  if (begun?.state !== state || (iss && iss !== begun.issuer.issuer))
    throw new Error("This sign-in did not begin in this tab. Sign in again.");
  if (!code) throw new Error(`The issuer refused: ${error}`);
  const fields = { grant_type: "authorization_code", code, redirect_uri: HOME, code_verifier: begun.verifier };
  const tokens = await askForTokens(begun.issuer, fields);
  if (claimsOf(tokens.id_token).nonce !== begun.nonce) throw new Error("The issuer's ID token is of another sign-in.");
  grant.value = grantOf(begun.issuer, tokens);
  return grant.value.bearer;
}

/** After a failure the old token stays, and the gateway says when it has expired. */
async function renew(old: Grant, refreshToken: string) {
  const next = await askForTokens(old.issuer, { grant_type: "refresh_token", refresh_token: refreshToken })
    .then((tokens) => grantOf(old.issuer, tokens, old))
    .catch(() => ({ ...old, renewAtMs: Date.now() + RETRY_MS }));
  if (currentGrant() !== old) return;
  grant.value = next;
  secret.value = next.bearer;
}

/** The session's secret. A token in the last quarter of its life is renewed first, if the issuer allows that. */
export async function freshSecret(): Promise<string> {
  const old = currentGrant();
  if (old?.refreshToken && Date.now() >= old.renewAtMs)
    await (renewal ??= renew(old, old.refreshToken).finally(() => (renewal = undefined)));
  return secret.peek();
}

/** Signs out, at the issuer too if the session came from one that offers it. */
export function leave() {
  const { issuer, idToken } = currentGrant() ?? {};
  signOut();
  if (!issuer?.end_session_endpoint) return;
  // Cognito knows the address to return to only as logout_uri.
  const back = { post_logout_redirect_uri: HOME, logout_uri: HOME };
  const query = { id_token_hint: idToken, client_id: issuer.client_id, ...back };
  // The state comes back, and leads a key's holder to their own page again.
  location.assign(withQuery(issuer.end_session_endpoint, { ...query, state: pageName.value === "me" ? "me" : null }));
}
