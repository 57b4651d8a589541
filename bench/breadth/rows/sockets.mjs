// The Responses and Realtime APIs over WebSockets.
import { PROVIDER_KEY, connect, startRealtimeProvider } from "../../../tools/tests/e2e/support/sockets.mjs";
import { call, row, stageWith } from "../stage.mjs";
import { base64, fresh, piecesOf, prose } from "../texts.mjs";
import { STREAMS } from "./chats.mjs";

const AUDIO_BYTES = 8192; // of base64, an eighth of a second

async function open(world, path, key) {
  const socket = await connect(world, path, { key });
  world.closers.push(socket);
  return socket;
}

function responses(name, size, unit, make) {
  async function input(drawn, random, world) {
    const [text, output] = make(drawn, random),
      request = { model: "anthropic", input: `NEW ${text}`, store: false };
    world.answer = STREAMS.anthropic(piecesOf(output, 12));
    return {
      socket: await open(world, "/v1/responses", "plain"),
      message: fresh(JSON.stringify({ type: "response.create", ...request })),
      path: "/v1/responses",
      body: fresh(JSON.stringify({ ...request, stream: true })),
    };
  }
  function run(world, { socket, message }) {
    socket.send(message());
    return socket.until("response.completed");
  }
  return row(name, size, unit, input, { run, floor: { name: "over HTTP", run: call } });
}

const voices = stageWith(async (settings, world) => {
  const { url } = (world.realtime = await startRealtimeProvider());
  world.closers.push(world.realtime);
  settings.providers.push({
    name: "voice",
    kind: "openai",
    base_url: `${url}/v1`,
    credentials: [{ api_key: PROVIDER_KEY }],
  });
  settings.models.push({ id: "voice", provider: "voice", upstream_model: "gpt-realtime" });
  settings.projects[0].routes.unshift({
    name: "voice",
    path: "/v1/realtime",
    upstreams: [url],
    headers: { Authorization: `Bearer ${PROVIDER_KEY}` },
  });
});

// `talk(client, provider, audio, count)` gets both ends of a session.
function realtime(name, talk) {
  async function input(count, random, world) {
    const endsOf = async (path, key) => [await open(world, path, key), world.realtime.last];
    return {
      served: await endsOf("/v1/realtime?model=voice", "plain"),
      routed: await endsOf("/api/plain/v1/realtime?model=gpt-realtime", "routed"),
      rest: [base64(random, AUDIO_BYTES), count],
    };
  }
  return row(name, 50, "pieces of audio", input, {
    scene: voices,
    run: (world, { served, rest }) => talk(...served, ...rest),
    floor: { name: "through a route", run: (world, { routed, rest }) => talk(...routed, ...rest) },
  });
}

function speak(client, provider, audio, count) {
  provider.got.length = 0;
  for (let n = 0; n < count; n++) client.say({ type: "input_audio_buffer.append", audio });
  client.say({ type: "input_audio_buffer.commit" });
  return client.until("input_audio_buffer.committed");
}

async function listen(client, provider, delta, count) {
  provider.holds = true;
  client.say({ type: "response.create" });
  const { response } = await client.until("response.created");
  for (let n = 0; n < count; n++) provider.say("response.output_audio.delta", { response_id: response.id, delta });
  provider.finish();
  await client.until("response.done");
}

export const rows = [
  responses("socket-responses", 50000, "bytes", (bytes, random) => [prose(random, bytes), "Hello."]),
  responses("socket-responses-stream", 400, "events", (count, random) => ["Write.", prose(random, count * 12)]),
  realtime("socket-realtime-speak", speak),
  realtime("socket-realtime-listen", listen),
];
