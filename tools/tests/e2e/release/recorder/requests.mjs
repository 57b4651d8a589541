// The requests with which the recorder writes, and the questions that it makes of them.
import assert from "node:assert/strict";
import { chat } from "../../support/harness.mjs";
import { ask } from "../stores.mjs";

export const call = (key, model = "test/mock", more = {}) => ({
  target: "/v1/chat/completions",
  key,
  body: chat(model, { max_tokens: 5, ...more }),
});
export const refused = (question) => ({ ...question, only: ["body.error.code"] });
export const served = (question) => ({ ...question, only: ["headers.x-gateway-cost-usd"] });

export async function send(world, request, status) {
  const answer = await ask(world, { ...request, only: ["body", "headers"] });
  assert.ok(
    status ? answer.status === status : answer.status < 300,
    `${request.target}: ${answer.status} ${JSON.stringify(answer.body)}`,
  );
  return answer;
}

export const admin = async (world, method, rest, body) =>
  (await send(world, { method, target: `/admin/${rest}`, body })).body;

export const FORM = { "content-type": "multipart/form-data; boundary=form" };
export const form = (...parts) =>
  `${parts.map(([name, value]) => `--form\r\nContent-Disposition: form-data; name=${name}\r\n\r\n${value}\r\n`).join("")}--form--\r\n`;
