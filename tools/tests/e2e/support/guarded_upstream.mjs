// One HTTPS upstream for every kind of call, which takes only the tokens of cloud.mjs, and an outbound proxy that leads to it.
// The mock of each kind stands behind it. No connection or TLS session is used twice, so a change to either server applies to the next request.
import { constants } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import { pipeline } from "node:stream";
import { openBatchProvider } from "./batch_provider.mjs";
import { startUpstream } from "./http_project.mjs";
import { startMcpServer, tool } from "./mcp_server.mjs";
import { PROVIDER_KEY, startRealtimeProvider } from "./sockets.mjs";

export const certificateIn = (folder) => ({
  cert: fs.readFileSync(`${folder}/localhost.pem`),
  key: fs.readFileSync(`${folder}/localhost.key`),
});

const portOf = ({ url }) => Number(new URL(url).port);
const join = (socket, other) => pipeline(socket, other, socket, () => {});
const withoutResumption = (certificate) => ({ ...certificate, secureOptions: constants.SSL_OP_NO_TICKET });
const PROMPT = { name: "greet", get: () => ({ messages: [], description: "greeting" }) };
const REJECTION = JSON.stringify({
  error: { message: "Incorrect API key provided.", type: "invalid_request_error", code: "invalid_api_key" },
});

async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

async function startMocks() {
  const [provider, realtime, api, tools] = await Promise.all([
    openBatchProvider(),
    startRealtimeProvider(),
    startUpstream(),
    startMcpServer({ tools: [tool("echo")], prompts: [PROMPT] }),
  ]);
  return [
    { path: "/openai/v1/", server: provider, key: { authorization: "Bearer secret-openai" } },
    { path: "/anthropic/v1/", server: provider, key: { "x-api-key": "secret-anthropic" } },
    { path: "/v1/realtime", server: realtime, key: { authorization: `Bearer ${PROVIDER_KEY}` } },
    { path: "/mcp", server: tools },
    { path: "/", server: api },
  ];
}

// `seen` has each request's `method`, `url`, `token`, and whether that was `accepted`. A test may set `rejectsAll` and `proxy.refuses`.
export async function startGuardedUpstream(cloud, certificate) {
  const mocks = await startMocks(),
    upstream = { seen: [], rejectsAll: false, proxy: { refuses: false } };
  // Returns the request for the mock, or null if the token is not valid.
  const admit = ({ method, url, headers }) => {
    const token = headers.authorization?.replace("Bearer ", ""),
      accepted = !upstream.rejectsAll && cloud.issued.get(token)?.endsMs > Date.now();
    const { server, key } = mocks.find(({ path }) => url.startsWith(path));
    upstream.seen.push({ method, url, token, accepted });
    return accepted
      ? { host: "127.0.0.1", port: portOf(server), method, path: url, headers: { ...headers, ...key }, agent: false }
      : null;
  };

  const server = https
    .createServer(withoutResumption(certificate), (request, response) => {
      const onward = admit(request);
      if (!onward)
        return request
          .resume()
          .on("end", () =>
            response.writeHead(401, { "content-type": "application/json", connection: "close" }).end(REJECTION),
          );
      pipeline(
        request,
        http.request(onward, (reply) =>
          pipeline(reply, response.writeHead(reply.statusCode, { ...reply.headers, connection: "close" }), () => {}),
        ),
        () => {},
      );
    })
    .on("upgrade", (request, socket) => {
      const onward = admit(request);
      if (!onward)
        return socket
          .on("error", () => {})
          .end("HTTP/1.1 401 Unauthorized\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
      const mock = net.connect(onward.port, onward.host),
        lines = Object.entries(onward.headers).map(([name, value]) => `${name}: ${value}\r\n`);
      mock.write(`GET ${onward.path} HTTP/1.1\r\n${lines.join("")}\r\n`);
      join(socket, mock);
    });
  const port = await listen(server);

  const proxy = http.createServer().on("connect", (request, socket) => {
    if (upstream.proxy.refuses) return socket.on("error", () => {}).end("HTTP/1.1 403 Forbidden\r\n\r\n");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    join(socket, net.connect(port, "127.0.0.1"));
  });
  upstream.proxy.address = `127.0.0.1:${await listen(proxy)}`;

  return Object.assign(upstream, {
    url: `https://127.0.0.1:${port}`,
    hasMcpSubscriber: () => mocks.find(({ path }) => path === "/mcp").server.listeners.size > 0,
    showCertificate: (other) => server.setSecureContext(withoutResumption(other)),
    close() {
      for (const each of [server, proxy]) each.close().closeAllConnections();
      for (const each of new Set(mocks.map((mock) => mock.server))) each.close();
    },
  });
}
