// Writes stored content: responses, sessions, conversations and cache entries.
import { admin, call, refused, send } from "./requests.mjs";

export async function writeKept(world, key) {
  const response = { target: "/v1/responses", key, body: { model: "test/mock", input: "Remember this." } };
  const { id } = (await send(world, response)).body;
  await admin(world, "PUT", "projects/texts", { workspace: "acme" });
  await admin(world, "PUT", "projects/texts/endpoints/talk", {
    model: "test/mock",
    system_prompt: "Be brief.",
    sessions: { enabled: true },
  });
  const talk = { target: "/api/texts/talk", key, body: { input: "Hello." } },
    session = (await send(world, talk)).headers["x-session-id"];
  const repeated = [false, true].map((stream) => ({
    ...call(key, "test/mock", { stream }),
    headers: { "idempotency-key": `stream-${stream}` },
    only: ["body", "headers.idempotent-replayed"],
  }));
  for (const request of repeated) await send(world, request);
  return [
    ...repeated,
    { target: `/v1/responses/${id}`, key },
    { target: `/v1/responses/${id}/input_items`, key },
    { ...response, body: { ...response.body, previous_response_id: id }, only: ["upstream.messages"] },
    { target: "/admin/projects/texts/endpoints/talk" },
    { ...talk, headers: { "x-session-id": session }, only: ["upstream.messages"] },
  ];
}

// Only one key has guardrails: under the gateway's, a later release wants a batch's file uploaded again, as the changelog says.
export async function writeContent(world) {
  await admin(world, "PATCH", "guardrails", { pii_action: "block" });
  const guarded = (await admin(world, "POST", "keys", { name: "guarded", guardrails: { pii_detection_enabled: true } }))
    .secret;
  const key = (
    await admin(world, "POST", "keys", { name: "cached", cache: { cache_enabled: true, ttl_seconds: 86400 } })
  ).secret;
  const cached = { ...call(key, "cached"), only: ["headers.x-gateway-cache", "body.choices"] };
  for (let i = 0; i < 2; i++) await send(world, cached);
  const { id } = (
    await send(world, { target: "/v1/conversations", key: "demo-key", body: { metadata: { topic: "tolls" } } })
  ).body;
  const turn = {
    target: "/v1/responses",
    key: "demo-key",
    body: { model: "test/mock", input: "Go on.", conversation: id },
  };
  await send(world, turn);
  const personal = call(guarded, "test/mock", { messages: [{ role: "user", content: "Write to ann@example.org." }] });
  await send(world, personal, 422);
  return [
    cached,
    refused(personal),
    ...["", "/items"].map((rest) => ({ target: `/v1/conversations/${id}${rest}`, key: "demo-key" })),
    { ...turn, only: ["upstream.messages"] },
  ];
}

// From release 0.7.0 on, the store counts a response that was continued apart from one that was not.
export async function writeContinued(world) {
  const turn = (input, previous_response_id) => ({
    target: "/v1/responses",
    key: "demo-key",
    body: { model: "test/mock", input, previous_response_id },
  });
  const first = (await send(world, turn("One."))).body;
  const second = (await send(world, turn("Two.", first.id))).body;
  return [{ ...turn("Three.", second.id), only: ["upstream.messages"] }];
}
