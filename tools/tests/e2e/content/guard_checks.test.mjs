// The guardrails that search for no pattern: lists of tools, limits on an input, and hooks.
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { WAYS, ask, guardrailSuite, hook, keyWith, refusal } from "../support/guardrail_world.mjs";
import { MASTER_KEY, post } from "../support/harness.mjs";
import { admin } from "../support/tenancy_world.mjs";

const tests = {
  async "tools outside the list are neither offered nor called"(world) {
    const [key, other] = [
      await keyWith(world, { allowed_tools: ["no*"] }),
      await keyWith(world, { allowed_tools: ["search"] }),
    ];
    for (const way of WAYS) {
      world.echo.reset();
      assert.deepEqual([(await ask(world, other, "Hi", way)).status, world.echo.got], [422, []]);
      assert.deepEqual((await ask(world, key, "Hi", way)).both(), ["Hi", "Hi"]);
      world.echo.calls = "shell";
      const answer = await ask(world, key, "Hi", way);
      assert.ok(answer.raw.includes("The tool 'shell' is not allowed") && !answer.written, answer.raw);
    }
  },

  async "an endpoint limits the size and language of its input, whatever its template says"(world) {
    await admin(world, "PUT", "/admin/projects/q", {
      endpoints: [
        {
          slug: "de",
          model: "echo/chat",
          guardrails: { languages: ["de"], max_input_bytes: 200 },
          user_template: `${"Please answer the following question politely. ".repeat(9)}{{input}}`,
        },
      ],
    });
    const kind = async (input) => (await (await post(world, "/api/q/de", { input })).json()).error?.kind;
    assert.equal(await kind("Wann kommt meine Bestellung an? Ich warte schon seit zwei Wochen."), undefined);
    assert.equal(await kind("When will my order arrive? I have been waiting for two weeks."), "language");
    assert.deepEqual(
      [await kind("ok 1"), await kind("1".repeat(188)), await kind("1".repeat(189))],
      [undefined, undefined, "size"],
    );
  },

  async "hooks are signed, asked in order, and replace texts and arguments"(world) {
    const key = await keyWith(world, {
      hooks: ["request", "response", "tool_call"].map((when) => hook(world, { when })),
    });
    for (const way of WAYS) {
      world.echo.reset().hook = ({ when, texts }) =>
        when === "tool_call"
          ? { action: "replace", tool_calls: [{ arguments: '{\n"said": "safe"}' }] }
          : { action: "replace", texts: [`${texts[0]} ${when}`] };
      assert.deepEqual((await ask(world, key, "Hi", way)).both(), ["Hi request response", "safe"]);
      const calls = [{ name: "note", arguments: '{"said":"Hi request"}' }];
      assert.deepEqual(
        world.echo.questions.map((question) => [question.texts, question.tool_calls]),
        [
          [["Hi"], []],
          [["Hi request"], calls],
          [[], calls],
        ],
      );
    }
    const [{ text, signature }] = world.echo.questions,
      secret = createHmac("sha256", MASTER_KEY).update("webhook\0default").digest();
    assert.equal(signature, `sha256=${createHmac("sha256", secret).update(text).digest("hex")}`);
  },

  async "what a hook denies does not pass"(world) {
    for (const when of ["request", "response", "tool_call"]) {
      const key = await keyWith(world, { hooks: [hook(world, { when })] });
      world.echo.reset().hook = () => ({ action: "deny", reason: "Off topic." });
      for (const way of WAYS) {
        const answer = await ask(world, key, "Hi", way);
        assert.ok(
          answer.raw.includes("Off topic.") && !answer.written && (when === "tool_call" || !/"Hi?"/.test(answer.raw)),
          answer.raw,
        );
      }
      assert.equal(world.echo.got.length, when === "request" ? 0 : WAYS.length);
    }
  },

  async "a hook that fails closes or opens"(world) {
    for (const reply of [
      null,
      { status: 500, action: "allow" },
      { action: "maybe" },
      { action: "replace", texts: ["a", "b"] },
    ]) {
      const by = async (mode) =>
        ask(
          world,
          await keyWith(world, { hooks: [hook(world, { on_failure: mode, timeout_ms: reply ? 60000 : 50 })] }),
          "Hi",
        );
      world.echo.hook = () => reply;
      assert.deepEqual(
        [refusal(await by("close")), (await by("open")).text],
        [[503, "guardrail_unavailable", undefined], "Hi"],
      );
    }
  },

  async "hooks of the admin API keep to private_networks.allow, and those of the file need not"(world) {
    const hooks = [hook(world)],
      earlier = await keyWith(world, { hooks });
    await world.restart(
      world.config.replace(
        /^private_networks.*/m,
        `  - { name: own, secret: own-secret, guardrails: ${JSON.stringify({ hooks })} }`,
      ),
    );
    const guardrails = { hooks },
      changes = [
        ["PATCH", "/admin/guardrails", guardrails],
        ["POST", "/admin/keys", { name: "k", guardrails }],
        ["PATCH", "/admin/workspaces/default", { guardrails }],
        ["PUT", "/admin/projects/r", { endpoints: [{ slug: "s", guardrails }] }],
      ];
    for (const change of changes)
      assert.match((await admin(world, ...change)).json.error.message, /private_networks\.allow/);
    assert.equal((await ask(world, "own-secret", "Hi")).status, 200);
    const named = await keyWith(world, { hooks: [{ url: hooks[0].url.replace("127.0.0.1", "localhost") }] });
    for (const key of [earlier, named]) assert.equal((await ask(world, key, "Hi")).error.code, "guardrail_unavailable");
    assert.equal(world.echo.questions.length, 1);
  },
};

export const suites = [guardrailSuite("guardrails, checks", tests)];
