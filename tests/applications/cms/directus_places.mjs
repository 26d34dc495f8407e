// SPDX-License-Identifier: Apache-2.0
// Directus's REST API: geometry fields, items as GeoJSON, spatial filters and schema snapshots.
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";

async function call(method, path, body) {
  const headers = { authorization: `Bearer ${process.env.ADMIN_TOKEN}`, "content-type": "application/json" };
  const request = http.request({ socketPath: process.env.UNIX_SOCKET_PATH, method, path, headers });
  const [response] = await once(request.end(JSON.stringify(body)), "response");
  const answer = await text(response);
  assert.ok(response.statusCode < 300, `${method} ${path}: ${answer}`);
  return answer ? JSON.parse(answer).data : null;
}

const point = (...coordinates) => ({ type: "Point", coordinates });
const polygon = (...corners) => ({ type: "Polygon", coordinates: [[...corners, corners[0]]] });
const box = (west, south, east, north) => polygon([west, south], [east, south], [east, north], [west, north]);

async function names(filter) {
  const items = await call("GET", `/items/places?${new URLSearchParams({ sort: "name", filter: JSON.stringify(filter) })}`);
  return items.map((item) => item.name).join(" ");
}

async function createCollection() {
  const id = { field: "id", type: "integer", schema: { is_primary_key: true, has_auto_increment: true }, meta: {} };
  const fields = [id, { field: "name", type: "string", meta: {} }, { field: "location", type: "geometry.Point", meta: {} }];
  await call("POST", "/collections", { collection: "places", schema: {}, meta: {}, fields });
  await call("POST", "/fields/places", { field: "area", type: "geometry.Polygon", schema: {}, meta: {} });
}

async function checkItems() {
  const places = [
    { id: 1, name: "a", location: point(1.25, 1.5), area: box(0, 0, 2, 2) },
    { id: 2, name: "b", location: point(8, 8), area: box(7, 7, 9, 9) },
    { id: 3, name: "c", location: point(-77.04, -12.05), area: box(-78, -13, -77, -12) },
    { id: 4, name: "d", location: null, area: null },
  ];
  assert.deepEqual(await call("POST", "/items/places", places.map(({ id, ...place }) => place)), places);

  // Place b is outside the triangle but inside its bounding box. Place d matches no filter.
  const triangle = polygon([0, 0], [10, 0], [0, 10]);
  for (const field of ["location", "area"]) {
    // On PostgreSQL too, Directus refuses spatial filters until a field with a subtype has this flag.
    await call("PATCH", `/fields/places/${field}`, { meta: { special: ["geometry"] } });
    assert.equal(await names({ [field]: { _intersects: triangle } }), "a");
    assert.equal(await names({ [field]: { _nintersects: triangle } }), "b c");
    assert.equal(await names({ [field]: { _intersects_bbox: triangle } }), "a b");
    assert.equal(await names({ [field]: { _nintersects_bbox: triangle } }), "c");
  }

  const change = { location: point(3, 3), area: box(4, 4, 9, 9) };
  assert.deepEqual(await call("PATCH", "/items/places/2", change), { ...places[1], ...change });
  assert.equal(await names({ location: { _intersects: triangle }, area: { _intersects: point(5, 5) } }), "b");
  await assert.rejects(call("PATCH", "/items/places/2", { location: triangle }), /does not match column type/);
}

async function checkSnapshot() {
  const snapshot = await call("GET", "/schema/snapshot");
  assert.deepEqual(snapshot.collections.map((entry) => entry.collection), ["places"]);
  assert.deepEqual(Object.fromEntries(snapshot.fields.map(({ field, type, schema }) => [field, [type, schema.data_type]])), {
    id: ["integer", "integer"],
    name: ["string", "character varying"],
    location: ["geometry.Point", "POINT"],
    area: ["geometry.Polygon", "POLYGON"],
  });

  // Applying the snapshot brings a dropped collection back, and leaves no difference.
  await call("DELETE", "/collections/places");
  await call("POST", "/schema/apply", await call("POST", "/schema/diff", snapshot));
  assert.equal(await call("POST", "/schema/diff", snapshot), null);
}

const server = fork(process.argv[2], ["start"]);
const exited = once(server, "exit");
try {
  assert.equal((await Promise.race([once(server, "message"), exited]))[0], "ready");
  await createCollection();
  await checkSnapshot();
  await checkItems();
} finally {
  server.kill();
  await exited;
}
