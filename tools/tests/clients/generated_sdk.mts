// A user's first calls through the SDK that operations/openapi.test.mjs generates as ./tollgate.mts.
import * as tollgate from "./tollgate.mjs";

// @ts-expect-error: the types know the roles
export const wrong: tollgate.TokenInput = { name: "ci", role: "root" };

export async function firstCalls(baseUrl: string, masterKey: string) {
  const bearing = (secret: string) => ({ baseUrl, headers: { authorization: `Bearer ${secret}` } });
  const admin = bearing(masterKey);
  const key = await tollgate.createKey({ name: "sdk", budget: { daily_usd: 1 } }, admin);
  const request: tollgate.ChatRequest = { model: "north/small", max_tokens: 3, messages: [{ role: "user", content: "Say hello." }] };
  const answer = await tollgate.createChatCompletion(request, { xGatewayTags: "sdk=generated" }, bearing(key.secret));
  const { data: [receipt] } = await tollgate.listReceipts({ key: key.id }, admin);
  const { total } = await tollgate.getBreakdown({ by: "model", tag: "sdk=generated" }, admin);
  await tollgate.revokeKey(key.id, admin);
  return {
    words: answer.choices[0].message.content?.trim().split(" ").length,
    model: receipt.execution.model,
    tags: receipt.tags,
    costs: [answer["x-llm-gateway"]?.cost_usd, receipt.cost.total_usd, total.spend_usd],
    refusal: await tollgate.getOwnBalance(bearing(key.secret)).catch(({ data }: { data: tollgate.Error }) => data.error.code),
  };
}
