// SPDX-License-Identifier: Apache-2.0
// A Payload project with points in a collection, its versions and an array field.
import { postgresAdapter } from "@payloadcms/db-postgres";
import { buildConfig } from "payload";

export function configure(...moreFields) {
  const entrances = { name: "entrances", type: "array", fields: [{ name: "position", type: "point" }] };
  const fields = [{ name: "name", type: "text" }, { name: "location", type: "point", index: true }, entrances, ...moreFields];
  return buildConfig({
    secret: "test",
    telemetry: false,
    typescript: { autoGenerate: false },
    db: postgresAdapter({ pool: { connectionString: process.env.DATABASE_URL }, migrationDir: "migrations" }),
    collections: [{ slug: "places", versions: true, fields }],
  });
}

export default configure();
