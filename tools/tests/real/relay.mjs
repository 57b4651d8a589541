// Stands between the gateway and the scripted simulator, so that a test can break or delay a stream.
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { work } from "./desk.mjs";

const SIMULATOR = "127.0.0.1:8000";

// As work(). `send(events, response)` writes each stream of the simulator. With `task.isDirect` the agent bypasses the gateway.
export async function workThrough(build, task, send) {
  const relay = http.createServer((request, response) => {
    if (request.method !== "POST") return void response.writeHead(404).end();
    request.pipe(http.request(`http://${SIMULATOR}${request.url}`, { method: request.method, headers: request.headers }, async (answer) => {
      response.writeHead(answer.statusCode, answer.headers);
      if (answer.headers["content-type"].includes("event-stream")) await send((await text(answer)).split(/(?<=\n\r?\n)/), response);
      else answer.pipe(response);
    }));
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const editConfig = (config) => config.replaceAll(SIMULATOR, `127.0.0.1:${relay.address().port}`);
  const directUrl = task.isDirect ? `http://127.0.0.1:${relay.address().port}` : undefined;
  return work(build, { ...task, editConfig, directUrl }).finally(() => relay.close().closeAllConnections());
}
