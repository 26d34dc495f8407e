// SPDX-License-Identifier: Apache-2.0
// Payload's Local API: a schema push onto the migrated tables, documents with points, and spatial queries.
import assert from "node:assert/strict";
import { getPayload } from "payload";
import { configure } from "./payload.config.mjs";

const payload = await getPayload({ config: configure({ name: "parking", type: "point" }) });
const collection = "places";
const CITIES = { Rome: [12.5, 41.9], Paris: [2.35, 48.86], Berlin: [13.4, 52.5], Lima: [-77.04, -12.05], Nowhere: null };
const FRANKFURT = [8.7, 50.1]; // Berlin is 422 km away, Paris 480 km and Rome 958 km.

function box(west, south, east, north) {
  return { type: "Polygon", coordinates: [[[west, south], [east, south], [east, north], [west, north], [west, south]]] };
}

async function names(where, sort) {
  const { docs, totalDocs } = await payload.find({ collection, where, sort });
  assert.equal(totalDocs, docs.length);
  return docs.map((place) => place.name).join(" ");
}

const ids = {};
for (const [name, location] of Object.entries(CITIES)) {
  const place = await payload.create({ collection, data: { name, location } });
  assert.deepEqual(place.location ?? null, location);
  ids[name] = place.id;
}

// `near` takes a greatest and a least distance in metres, and sorts by distance.
assert.equal(await names({ location: { near: [...FRANKFURT, 1_000_000] } }), "Berlin Paris Rome");
assert.equal(await names({ location: { near: [...FRANKFURT, 450_000] } }), "Berlin");
assert.equal(await names({ location: { near: [...FRANKFURT, 1_000_000, 450_000] } }), "Paris Rome");

// Paris lies on the western edge, so it intersects the box without being within it.
const north = box(2.35, 45, 20, 55);
assert.equal(await names({ location: { within: north } }, "name"), "Berlin");
assert.equal(await names({ location: { intersects: north } }, "name"), "Berlin Paris");

const data = { location: [9.99, 53.55], parking: [10, 53.5], entrances: [{ position: [9.98, 53.54] }, { position: [9.97, 53.56] }] };
await payload.update({ collection, id: ids.Rome, data });
const moved = await payload.findByID({ collection, id: ids.Rome });
assert.deepEqual([moved.location, moved.parking], [data.location, data.parking]);
assert.deepEqual(moved.entrances.map((entrance) => entrance.position), [[9.98, 53.54], [9.97, 53.56]]);
assert.equal(await names({ location: { within: north } }, "name"), "Berlin Rome");
assert.equal(await names({ "entrances.position": { within: north } }), "Rome");

const versions = await payload.findVersions({ collection, where: { "version.location": { within: box(12, 41, 13, 42) } } });
assert.equal(versions.totalDocs, 1);
const restored = await payload.restoreVersion({ collection, id: versions.docs[0].id });
assert.deepEqual(restored.location, CITIES.Rome);

assert.deepEqual((await payload.delete({ collection, where: { location: { intersects: north } } })).errors, []);
assert.equal(await names({}, "name"), "Lima Nowhere Rome");
process.exit(0); // Payload keeps a connection open.
