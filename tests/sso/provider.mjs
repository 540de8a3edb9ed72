// npm's oidc-provider with a login page, and switches that make it misbehave. provider.py starts it, and explains the settings.
// Arguments: the issuer, and the descriptors of listening sockets. With https, tls.pem is in the working directory.
// POST /control merges a JSON object into the settings, and returns the requests that were seen. It exits when its input ends.
import { createHmac, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { json, text } from "node:stream/consumers";
import Provider from "oidc-provider";

const [issuer, ...descriptors] = process.argv.slice(2);
const ENDPOINTS = { "/.well-known/openid-configuration": "discovery", "/auth": "authorization", "/token": "token", "/jwks": "keys",
  "/me": "userinfo" };
const HOUR = 3600;
const settings = {};
const requests = [];
let keys = null;
let built = {};

function newKeys() {
  const key = (type, options) => ({ kid: randomUUID(), secret: generateKeyPairSync(type, options).privateKey });
  return { RS256: key("rsa", { modulusLength: 2048 }), ES256: key("ec", { namedCurve: "P-256" }) };
}

function findAccount(_context, sub) {
  const account = Object.values(settings.accounts).find((claims) => claims.sub === sub && !claims.disabled);
  const claims = (use) => ({ ...account, groups: [use, "both"].includes(settings.groups_in) ? account.groups : undefined });
  return account && { accountId: sub, claims };
}

/** Every user has agreed to every scope. */
async function loadExistingGrant({ oidc }) {
  const grant = new oidc.provider.Grant({ clientId: oidc.client.clientId, accountId: oidc.session.accountId });
  grant.addOIDCScope(oidc.params.scope);
  await grant.save();
  return grant;
}

const encoded = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
const withoutNulls = (object) => Object.fromEntries(Object.entries(object).filter(([, value]) => value !== null));

function signature(forgery, signed) {
  if (forgery === "none") return Buffer.alloc(0);
  if (forgery === "HS256") return createHmac("sha256", settings.client_secret ?? "").update(signed).digest();
  const { secret } = (forgery === "unknown_key" ? newKeys() : keys)[settings.algorithm];
  return sign("sha256", signed, { key: secret, dsaEncoding: "ieee-p1363" });
}

function altered(token) {
  const { forgery, clock, id_token: changes } = settings;
  if (!forgery && !clock && Object.keys(changes).length === 0) return token;
  const [header, claims] = token.split(".", 2).map((part) => JSON.parse(Buffer.from(part, "base64url")));
  if (forgery === "none" || forgery === "HS256") header.alg = forgery;
  const times = { iat: claims.iat + clock, exp: claims.exp + clock };
  const signed = `${encoded(header)}.${encoded(withoutNulls({ ...claims, ...times, ...changes }))}`;
  if (forgery === "misplaced_padding") return `${signed}.A=AA`;
  return `${signed}.${signature(forgery, Buffer.from(signed)).toString("base64url")}`;
}

async function misbehave(context, next) {
  await next();
  if (context.status !== 200) return;
  if (context.path === "/token") context.body = { ...context.body, id_token: altered(context.body.id_token) };
  if (context.path === "/me" && !settings.signs_userinfo) context.body = withoutNulls({ ...context.body, ...settings.userinfo });
}

/** A new provider forgets its sessions and codes, so it is replaced only when it must be. */
function provider() {
  keys ??= newKeys();
  const { algorithm, conform, client_id, client_secret, redirect_uris, signs_userinfo } = settings;
  const made = JSON.stringify([keys.RS256.kid, algorithm, conform, client_id, client_secret, redirect_uris, signs_userinfo]);
  if (built.made === made) return built;
  const secret = client_secret ? { client_secret } : { token_endpoint_auth_method: "none" };
  const signing = signs_userinfo ? { userinfo_signed_response_alg: algorithm } : {};
  const oidc = new Provider(issuer, {
    clients: [{ client_id, redirect_uris, id_token_signed_response_alg: algorithm, ...secret, ...signing }],
    jwks: { keys: Object.values(keys).map(({ kid, secret }) => ({ ...secret.export({ format: "jwk" }), kid, use: "sig" })) },
    claims: { email: ["email", "email_verified"], groups: ["groups"], profile: ["name", "preferred_username", "roles", "realm_access"] },
    conformIdTokenClaims: conform,
    cookies: { keys: [randomUUID()] },
    features: { devInteractions: { enabled: false }, rpInitiatedLogout: { enabled: false }, jwtUserinfo: { enabled: true } },
    pkce: { required: () => true },
    ttl: { AccessToken: HOUR, AuthorizationCode: 600, Grant: HOUR, IdToken: HOUR, Interaction: HOUR, Session: HOUR },
    clientBasedCORS: () => false,
    renderError: (context, error) => Object.assign(context, { type: "text", body: JSON.stringify(error) }),
    findAccount,
    loadExistingGrant,
  });
  // RFC 8252 allows any port on the loopback address. The library does so only for clients that have no web page.
  const isRegistered = oidc.Client.prototype.redirectUriAllowed;
  oidc.Client.prototype.redirectUriAllowed = function (uri) {
    return /^http:\/\/127\.0\.0\.1:\d+\/callback$/.test(uri) || isRegistered.call(this, uri);
  };
  oidc.use(misbehave);
  built = { made, oidc, handle: oidc.callback() };
  return built;
}

const LOGIN_PAGE = `<!doctype html><html lang="en"><meta charset="utf-8"><title>Sign in</title><link rel="icon" href="data:,">
<form method="post"><label>Account <input name="login" autofocus></label>
<button id="sign-in">Sign in</button> <button id="cancel" name="cancel" value="yes">Cancel</button></form></html>`;

async function interact(request, response) {
  if (request.method === "GET") return response.setHeader("Content-Type", "text/html").end(LOGIN_PAGE);
  const form = new URLSearchParams(await text(request));
  const account = form.has("cancel") ? undefined : settings.accounts[form.get("login")];
  const refusal = { error: "access_denied", error_description: form.has("cancel") ? "cancelled" : "unknown or disabled account" };
  const result = account && !account.disabled ? { login: { accountId: account.sub }, consent: {} } : refusal;
  await provider().oidc.interactionFinished(request, response, result);
}

async function control(request, response) {
  const { replace_keys, ...changes } = await json(request);
  if (replace_keys) keys = null;
  Object.assign(settings, changes);
  provider();
  response.end(JSON.stringify(requests));
}

async function serve(request, response) {
  const { pathname } = new URL(request.url, issuer);
  if (pathname === "/control") return control(request, response);
  const endpoint = ENDPOINTS[pathname];
  if (endpoint) requests.push(endpoint);
  if (settings.down) return request.socket.destroy();
  if (endpoint && settings.fail_once === endpoint) {
    settings.fail_once = null;
    return response.writeHead(503).end("try again later");
  }
  if (endpoint && settings.redirects === endpoint) return response.writeHead(307, { Location: `/moved${pathname}` }).end();
  if (endpoint === "token" && settings.refuses_basic && request.headers.authorization) {
    return response.writeHead(401).end(JSON.stringify({ error: "invalid_client" }));
  }
  return pathname.startsWith("/interaction/") ? interact(request, response) : provider().handle(request, response);
}

const listener = (request, response) => serve(request, response).catch((error) => response.writeHead(500).end(error.stack));
const pem = issuer.startsWith("https:") ? readFileSync("tls.pem") : null;
for (const descriptor of descriptors) {
  (pem ? https.createServer({ key: pem, cert: pem }, listener) : http.createServer(listener)).listen({ fd: Number(descriptor) });
}
process.stdin.on("end", () => process.exit()).resume();
