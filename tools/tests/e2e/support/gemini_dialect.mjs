// Gemini's API in the form of dialects.mjs, for text, images and tools.
import { KEY } from "./harness.mjs";

const BUDGETS = { none: 0, high: 16384 };
const part = ({ text, type, image }) => (image ? { inlineData: { mimeType: type, data: image } } : { text });
const textOf = (parts) => parts.map(({ text }) => text ?? "").join("");

export const GEMINI = {
  say: (role, parts) => [{ role, parts: parts.map(part) }],
  call: (calls) => [
    { role: "model", parts: calls.map(({ id, name, input }) => ({ functionCall: { id, name, args: input } })) },
  ],
  answer: (results) => [
    {
      role: "user",
      parts: results.map(({ id, name, parts }) => ({
        functionResponse: {
          id,
          name,
          response: { output: textOf(parts) },
          parts: parts.some(({ image }) => image) ? parts.filter(({ image }) => image).map(part) : undefined,
        },
      })),
    },
  ],
  body: (contents, { model, stream, tools, force, schema, effort }) => ({
    target: `/v1beta/models/${model}:${stream ? "streamGenerateContent?alt=sse" : "generateContent"}`,
    contents,
    tools: tools && [
      { functionDeclarations: tools.map(({ schema: parameters, ...tool }) => ({ ...tool, parameters })) },
    ],
    toolConfig: force && {
      functionCallingConfig: { mode: "ANY", allowedFunctionNames: force === true ? undefined : [force] },
    },
    generationConfig: {
      ...(schema && { responseMimeType: "application/json", responseJsonSchema: schema }),
      thinkingConfig: { includeThoughts: true, thinkingBudget: BUDGETS[effort] },
    },
  }),
  async send(world, { target, ...body }, fetch) {
    const headers = { "x-goog-api-key": KEY, "content-type": "application/json" };
    const text = await (
      await fetch(world.base + target, { method: "POST", headers, body: JSON.stringify(body) })
    ).text();
    const events = (target.endsWith("sse") ? text.match(/\{.*/g) : [text]).map((json) => JSON.parse(json));
    const failed = events.find(({ error }) => error);
    if (failed) throw new Error(failed.error.message);
    const parts = events.flatMap(({ candidates }) => candidates?.[0].content?.parts ?? []);
    const calls = parts.flatMap(({ functionCall: call }) => (call ? [{ ...call, input: call.args }] : []));
    return {
      text: textOf(parts.filter(({ thought }) => !thought)),
      thought: textOf(parts.filter(({ thought }) => thought)),
      calls,
      called: calls.length > 0,
      turn: [{ role: "model", parts }],
    };
  },
};
