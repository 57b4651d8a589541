// A property: a conversation drawn at random goes through any dialect to any strict provider and back. It is never refused, and nothing is lost
// that X-Gateway-Dropped does not name. Each has a drawn history and three calls; answers go back as they came, the last time to another model.
//
// CONVERSATION_SEEDS=FIRST-LAST draws others. A seed makes one conversation for each dialect and model; a single seed prints the bodies that fail.
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { DIALECTS, ask } from "../support/dialects.mjs";
import { REAL_MODELS, checkEach, idsOf, openProviders } from "../support/providers.mjs";

const [FIRST_SEED, LAST_SEED = FIRST_SEED] = (process.env.CONVERSATION_SEEDS ?? "1-4").split("-").map(Number);
const MODELS = idsOf(REAL_MODELS);

// A feature that a model lacks is rightly refused, so it is not drawn for that model.
const BLIND = /^(groq|together|cohere)\/|deepseek/;
const NEVER_FORCED = /opus-5-5/;

const LONG_NAME = "mcp__calendar-of-the-whole-company__find_free_rooms_for_meetings_in_building_";
const NAMES = ["weather", "get-time", "21st_builder", "files.read", "files_read", "größe", `${LONG_NAME}a`, `${LONG_NAME}b`];
const ID_PREFIXES = ["call_", "toolu_01", "functions.weather:", "a|b ", "x".repeat(45), "x".repeat(90), ""];
const ODD_TEXTS = ["", " ", "\n", ' "quoted" \\', " 東京 😀"];
const PROPERTIES = [
  { type: "string" },
  { type: "integer", minimum: 1701, maximum: 1702 },
  { type: "string", maxLength: 1703 },
  { type: "array", items: { type: "number", multipleOf: 1704 }, minItems: 1705 },
  { anyOf: [{ type: "null" }, { type: "object", properties: { minimum: { type: "integer", exclusiveMinimum: 1706 } } }] },
  { $ref: "#/definitions/unit", description: "At least 1707." },
];

// What shows that an option reached the provider, and the names under which it may be dropped.
const TRACES = {
  temperature: [/0\.37/, /temperature/],
  top_p: [/0\.83/, /top_p/],
  presence_penalty: [/0\.41/, /presence_penalty/],
  seed: [/424242/, /seed/],
  stop: [/HALT/, /stop/],
  user: [/"(user|user_id|safety_identifier)":/, /user|metadata/],
  effort: [/effort"|"thinking":\{|thinkingConfig/, /effort|reasoning|thinking|output_config/],
  thinking: [/effort"|"thinking":\{|thinkingConfig/, /effort|thinking/],
};

class Conversation {
  history = [];
  ordered = []; // marks that must reach the provider in this order
  anywhere = []; // marks that may move: of system messages and images
  thoughts = []; // of the answers so far
  #cacheMarks = 0; // Anthropic takes four
  #draws = 0;

  constructor(seed, dialect, model) {
    this.seed = `${seed} ${dialect} ${model}`;
    this.dialect = DIALECTS[dialect];
    this.models = [model, model, this.pick(MODELS)];
    this.sees = !this.models.some((each) => BLIND.test(each));
    this.system = this.maybe(2, () => this.mark(this.anywhere));
    this.tools = this.below(4) ? [...new Set(this.some(4, () => this.pick(NAMES)))].map((name) => this.tool(name)) : undefined;
    this.say("user", this.parts());
    this.some(3, () => this.exchange());
  }

  below = (bound) => hash("sha256", `${this.seed} ${this.#draws++}`, "buffer").readUInt32BE() % bound;
  pick = (list) => list[this.below(list.length)];
  maybe = (odds, draw) => (this.below(odds) ? undefined : draw());
  some = (most, draw) => Array.from({ length: 1 + this.below(most) }, draw);
  say = (role, parts) => this.history.push(...this.dialect.say(role, parts));

  // A mark is valid base64, so it also serves as an image.
  mark(list = this.ordered) {
    list.push(`Mark${String(this.#draws++).padStart(4, "0")}`);
    return list.at(-1);
  }

  text = () => ({ text: this.mark() + this.pick(ODD_TEXTS), cache: this.maybe(6, () => this.#cacheMarks++ < 4) });
  image = () => ({ image: this.mark(this.anywhere), type: this.pick(["image/png", "image/jpeg", "image/jpg", "image/JPEG"]) });
  parts = () => this.some(3, () => (this.sees && this.maybe(4, this.image)) || this.text());

  schema() {
    const other = this.pick(PROPERTIES), definitions = other.$ref && { unit: { type: "string", enum: ["C", "F"] } };
    return { type: "object", properties: { city: { type: "string" }, other }, required: ["city"], definitions };
  }

  tool = (name) => ({ name, description: this.mark([]), schema: this.below(4) ? this.schema() : { type: "object" } });

  answerCalls(calls) {
    const takesImages = this.sees && this.dialect !== DIALECTS.chat;
    const parts = () => (takesImages && !this.below(6) ? [this.text(), this.image()] : [this.text()]);
    this.history.push(...this.dialect.answer(calls.map(({ id }) => ({ id, parts: parts() }))));
  }

  exchange() {
    if (this.tools && this.below(2)) {
      const prefix = this.pick(ID_PREFIXES);
      const calls = this.some(3, (_, i) => ({ id: prefix + i, name: this.pick(this.tools).name, input: { city: this.mark() } }));
      this.history.push(...this.dialect.call(calls));
      this.answerCalls(calls);
      this.maybe(2, () => this.say("user", this.parts()));
    } else {
      this.say("assistant", [this.below(5) ? this.text() : { text: "\n\n" }]);
      this.some(2, () => this.say("user", this.parts()));
    }
    this.maybe(4, () => this.say("system", [{ text: this.mark(this.anywhere) }]));
  }

  options(model, calls) {
    const isChat = this.dialect === DIALECTS.chat, isMessages = this.dialect === DIALECTS.messages;
    const rarely = (values, allowed = true) => (allowed ? this.maybe(3, () => this.pick(values)) : undefined);
    return {
      model, system: this.system, tools: this.tools, stream: this.pick([false, true]),
      force: rarely([true, this.tools?.[0].name], calls === 1 && !NEVER_FORCED.test(model)),
      schema: rarely([this.schema()], !calls),
      limit: rarely([3000, 200000]),
      temperature: rarely([0.37]), top_p: rarely([0.83]), seed: rarely([424242], isChat), presence_penalty: rarely([0.41], isChat),
      stop: rarely([["HALT"]], isChat || isMessages),
      user: rarely(["jane", "jane@example.com", `user_${"a".repeat(150)}`]),
      effort: rarely(["low", "medium", "high", "xhigh", ...(isMessages ? ["max"] : ["none", "minimal"])]),
      thinking: rarely([{ type: "adaptive" }, { type: "enabled", budget_tokens: 2048 }], isMessages),
    };
  }
}

function assertNothingLost(conversation, options, { sent, dropped }) {
  const marks = sent.match(/Mark\d{4}/g);
  assert.equal(marks.filter((mark) => conversation.ordered.includes(mark)).join(), conversation.ordered.join(), "a text is lost, doubled or moved");
  for (const mark of conversation.anywhere) assert.ok(marks.includes(mark), "an image or a system message is lost");
  // Cohere cannot name a forced tool, so it is offered that one alone.
  const offered = (options.tools ?? []).filter(({ name }) => !options.model.startsWith("cohere/") || [undefined, true, name].includes(options.force));
  for (const { name, description } of offered) assert.ok(marks.includes(description), `the tool ${name} is lost`);
  for (const thought of conversation.thoughts) assert.ok(sent.includes(thought) || /thinking|reasoning/.test(dropped), "a thought is lost and not named");
  for (const [option, [trace, name]] of Object.entries(TRACES))
    if (options[option] && options[option] !== "none") assert.ok(trace.test(sent) || name.test(dropped), `${option} is lost and not named`);
  if (options.limit) assert.ok(sent.includes(`:${options.limit}`) || /max_\w*tokens/.test(dropped), "the limit is changed and not named");
  for (const [member, keyword, value] of JSON.stringify([offered, options.schema]).matchAll(/"(\w+)":(170\d)/g))
    assert.ok(sent.replaceAll("\\", "").includes(member) || (dropped.includes(keyword) && sent.includes(value)), `${keyword} is not kept, nor named and described`);
}

function assertAnswer(options, callCount, { text, calls, called }) {
  assert.equal(calls.map(({ name }) => name).join(), (options.tools ?? []).slice(0, callCount).map(({ name }) => name).join(), "other tools are called");
  assert.equal(new Set(calls.map(({ id }) => id)).size, callCount, "calls share an id");
  assert.equal(called, callCount > 0, "the finish reason is wrong");
  if (callCount) assert.deepEqual(calls[0].input, { city: "Bern" });
  else if (options.schema) assert.deepEqual(JSON.parse(text), { city: "Bern" });
  else assert.match(text, /^(\w{5} ){26}$/);
}

async function takeTurn(world, conversation, model) {
  const callCount = Math.min(conversation.below(3), conversation.tools?.length ?? 0);
  const options = conversation.options(model, callCount);
  const behaviour = [options.schema ? "-json" : "", "-tool", "-tool-parallel"][callCount] + conversation.pick(["", "-thinking"]) +
    conversation.pick(["", "", "-crlf", "-frames", "-multiline", "-gzip"]);
  conversation.say("user", [{ text: `${conversation.mark()} [mock${behaviour}]` }]);
  try {
    const before = (await world.mock.stats()).requests;
    const answer = await ask(world, conversation.dialect, conversation.history, options);
    assert.equal((await world.mock.stats()).requests - before, 1, "the provider refused a first attempt");
    assertNothingLost(conversation, options, answer);
    assertAnswer(options, callCount, answer);
    conversation.history.push(...answer.turn);
    if (answer.thought) conversation.thoughts.push(answer.thought);
    if (callCount) conversation.answerCalls(answer.calls);
  } catch (cause) {
    const bodies = `\nasked: ${JSON.stringify(conversation.dialect.body(conversation.history, options))}\nsent: ${await world.mock.last()}`;
    throw new Error(`at ${model}: ${cause.message}${FIRST_SEED === LAST_SEED ? bodies : ""}`, { cause });
  }
}

const tests = {};
for (let seed = FIRST_SEED; seed <= LAST_SEED; seed++)
  for (const dialect of Object.keys(DIALECTS))
    tests[`seed ${seed}, from ${dialect} to every model and back`] = (world) => checkEach(MODELS, async (first) => {
      const conversation = new Conversation(seed, dialect, first);
      for (const model of conversation.models) await takeTurn(world, conversation, model);
    });

export const suites = [{ name: "conversations", open: (build) => openProviders(build, REAL_MODELS), tests }];
