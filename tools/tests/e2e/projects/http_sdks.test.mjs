// What an API's own SDK does through an HTTP route: where it puts its key, how it pages, and what its paths have.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { admin } from "../support/admin.mjs";
import { send } from "../support/client.mjs";
import { KEY, MASTER_KEY, until } from "../support/harness.mjs";
import { projectSuite } from "../support/http_project.mjs";

const settingsOf = ({ a }) => ({
  lockout: { failures: 0 },
  projects: [
    {
      id: "hub",
      kind: "http",
      routes: [
        { name: "dear", path: "/dear/report", upstreams: [a.url] },
        {
          name: "lab",
          path: "/lab/**",
          upstreams: [a.url],
          headers: { Accept: "application/json", "PRIVATE-TOKEN": "the-upstream's" },
        },
        { name: "all", upstreams: [`${a.url}/base`] },
      ],
    },
  ],
});

const tests = {
  async "the key is taken under any scheme or in the route's own header, and never passes"(world) {
    const places = (key) =>
      [`token ${key}`, `ApiKey  ${key}`, key, `Basic ${btoa(`me:${key}`)}`, `basic ${btoa(`${key}:`)}`]
        .map((authorization) => ({ authorization }))
        .concat(
          { accept: "*/*", "private-token": key },
          { authorization: `Bearer ${key}`, apikey: key, "private-token": key },
        );
    for (const path of ["/api/hub/lab/1", "/api/hub/other"]) {
      for (const headers of places(KEY)) {
        assert.equal((await send(world, "GET", path, { key: null, headers })).status, 200, JSON.stringify(headers));
        const got = world.a.seen.at(-1).headers;
        assert.deepEqual(
          [got.authorization, got.apikey, got["x-gateway-key"], got["private-token"]],
          [undefined, undefined, undefined, path.includes("lab") ? "the-upstream's" : undefined],
        );
      }
      for (const headers of [
        ...places("wrong"),
        { accept: KEY },
        { "other-token": KEY },
        { authorization: "Basic !" },
        { authorization: "" },
      ])
        assert.equal((await send(world, "GET", path, { key: null, headers })).status, 401, JSON.stringify(headers));
    }
    assert.equal(
      (await send(world, "GET", "/api/hub/lab/1", { key: null, headers: { "private-token": KEY } })).headers[
        "cache-control"
      ],
      "private",
    );
    assert.equal(
      (await send(world, "GET", "/v1/models", { key: null, headers: { authorization: `token ${KEY}` } })).status,
      401,
    );
  },

  async "a key that the query repeats does not pass, and the other parameters do"(world) {
    for (const [query, passed] of [
      [`?key=${KEY}`, ""],
      [`?api_key=${KEY}&q=a%20b&flag`, "?q=a%20b&flag"],
      [`?q=1&token=${KEY}&page=2&key=${KEY}`, "?q=1&page=2"],
      ["?key=another&&q=", "?key=another&&q="],
    ]) {
      assert.equal((await send(world, "GET", `/api/hub/other${query}`)).status, 200);
      assert.equal(world.a.seen.at(-1).url, `/base/other${passed}`);
    }
  },

  async "a key that the body repeats does not pass, and the rest of the body does"(world) {
    const passed = async (body, type) =>
      (await send(world, "POST", "/api/hub/other", { body, headers: { "content-type": type } })).text;
    const masked = "x".repeat(KEY.length);
    for (const [sent, rest] of [
      [{ api_key: KEY }, {}],
      [{ api_key: KEY, token: KEY, q: 1 }, { q: 1 }],
      [
        { q: "a", auth: { token: KEY }, api_key: KEY, page: 2 },
        { q: "a", auth: {}, page: 2 },
      ],
      [
        { keys: ["a", KEY], auth: `Bearer ${KEY}`, 'a"b': KEY },
        { keys: ["a", masked], auth: `Bearer ${masked}`, 'a"b': masked },
      ],
    ])
      for (const indent of [0, 2])
        assert.deepEqual(JSON.parse(await passed(JSON.stringify(sent, null, indent), "application/json")), rest);
    assert.equal(await passed(`q=1&key=${KEY}&page=2`, "application/x-www-form-urlencoded"), "q=1&page=2");
    assert.equal(await passed(`<key>${KEY}</key>${KEY}`, "text/xml"), `<key>${masked}</key>${masked}`);
  },

  async "a body stays whole if the key is an ordinary word"(world) {
    const body = '{"type":"search","q":"research"}',
      secret_sha256 = createHash("sha256").update("search").digest("hex");
    await admin(world, "POST", "/admin/keys", { name: "word", secret_sha256 });
    assert.equal((await send(world, "POST", "/api/hub/other", { body, key: "search" })).text, body);
  },

  async "a key in a usual header comes first, and no key is logged or kept"(world) {
    const ids = [];
    for (const headers of [
      { authorization: "token its-own", "x-api-key": KEY },
      { authorization: "Bearer its-own", "x-gateway-key": KEY },
      { "private-token": "its-own", authorization: `Bearer ${KEY}` },
      { authorization: "", "private-token": KEY },
      { authorization: `Basic ${btoa(`me:${KEY}`)}` },
    ]) {
      const { status, id } = await send(world, "GET", "/api/hub/other", { key: null, headers });
      assert.equal(status, 200, JSON.stringify(headers));
      ids.push(id);
    }
    assert.deepEqual(
      world.a.seen.map(({ headers }) => headers["private-token"]),
      [undefined, undefined, "its-own", undefined, undefined],
    );
    let shown = JSON.stringify(world.a.seen.map(({ headers }) => headers));
    for (const id of ids)
      shown += await until(
        () =>
          send(world, "GET", `/admin/receipts/${id}`, { key: MASTER_KEY }).then(
            ({ status, body }) => status === 200 && body,
          ),
        "the receipt",
      );
    shown += world.gateway.child.output();
    assert.ok(!shown.includes(KEY) && !shown.includes(btoa(`me:${KEY}`)));
  },

  async "Link leads back to the gateway"(world) {
    const { url } = world.a,
      own = `http://127.0.0.1:${world.port}/api/hub`;
    for (const [link, expected = link] of [
      [
        `<${url}/base/issues?page=2&a=b,c>; rel="next", </base>; rel=first`,
        `<${own}/issues?page=2&a=b,c>; rel="next", <${own}>; rel=first`,
      ],
      [`<a>; title="\\" <${url}/base/a>", <${url}/base/b>`, `<a>; title="\\" <${url}/base/a>", <${own}/b>`],
      ["</admin/keys>", `<${url}/admin/keys>`],
      ["</base>,".repeat(400), `<${own}>,`.repeat(400)],
      ["<https://other.example/base/a>, <?page=2>, <>"],
      [`<${url}/base`],
    ]) {
      world.a.handle = (request, response) => response.writeHead(200, { link }).end();
      assert.equal((await send(world, "GET", "/api/hub/issues", { maxHeaderSize: 1 << 16 })).headers.link, expected);
    }
    world.a.handle = (request, response) => response.writeHead(200, { link: "</base>" }).end();
    const secure = await send(world, "GET", "/api/hub/issues", { headers: { "x-forwarded-proto": "https" } });
    assert.equal(secure.headers.link, `<${own.replace("http", "https")}>`);
  },

  async "a semicolon passes where it changes no route"(world) {
    for (const path of ["/driving/13.38,52.51;13.39,52.52", "/driving/1%3B2", "/a;v=1/b"]) {
      assert.equal((await send(world, "GET", `/api/hub${path}`)).status, 200);
      assert.equal(world.a.seen.at(-1).url, `/base${path}`);
    }
    for (const [path, status] of [
      ["/dear/report;x", 404],
      ["/dear/report;x/more", 404],
      ["/dear%3Bx/report", 404],
      ["/a/..;/dear/report", 400],
      ["/;/dear/report", 400],
    ])
      assert.equal((await send(world, "GET", `/api/hub${path}`)).status, status, path);
  },
};

export const suites = [projectSuite("http for SDKs", settingsOf, tests)];
