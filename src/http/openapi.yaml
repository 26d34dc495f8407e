# SPDX-License-Identifier: Apache-2.0
# Served as /v1/openapi.json. The build expands the anchors and adds info.version.
openapi: 3.1.0
info:
  title: dbaspot
  description: SQL over HTTP. Each request runs with the privileges of its token's role.
  license: {name: Apache-2.0, identifier: Apache-2.0}
security: [{token: []}]

components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: "From /v1/login, or a JSON Web Token from oidc_issuer."}
  schemas:
    Error:
      type: object
      required: [sqlstate, message]
      properties:
        sqlstate: {type: string, minLength: 5, maxLength: 5}
        message: {type: string}
        detail: {type: string}
        hint: {type: string}
        context: {type: string}
        schema: {type: string}
        table: {type: string}
        column: {type: string}
        constraint: {type: string}
        position: {type: integer, description: "The character of the SQL text, from 1."}
        statement: {type: integer, description: "The statement of a batch, from 0."}
    Result:
      type: object
      required: [columns, rows]
      properties:
        columns:
          type: array
          items:
            type: object
            required: [name, type]
            properties: {name: {type: string}, type: {type: string, examples: [int8, "text[]"]}}
        rows:
          description: Values in column order, or by name with the shape "objects". bigint and numeric are strings.
          type: array
          items: {oneOf: [{type: array, items: {}}, {type: object}]}
        notices:
          description: Present if the statement sent notices or warnings.
          type: array
          items:
            allOf:
              - $ref: "#/components/schemas/Error"
              - {type: object, required: [severity], properties: {severity: {type: string}}}
        command: {type: string}
        row_count: {type: integer, description: Rows that the statement produced or changed.}
        next: {type: [string, "null"], description: The cursor of the next page.}
        error: &late_error
          $ref: "#/components/schemas/Error"
          description: Present if the request failed after its response had begun.
    Statement: &statement
      type: object
      required: [sql]
      additionalProperties: false
      properties: &statement_members
        sql: {type: string, examples: ["SELECT 1"]}
        params: {type: array, maxItems: 65535, items: {}, description: "Values for $1, $2 and so on."}
    Row: {type: object, minProperties: 1, description: Values by column name.}
  responses:
    Error:
      description: The status follows from the SQLSTATE.
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties: {error: {$ref: "#/components/schemas/Error"}}
    Result:
      description: The result, in the format that the request or its Accept header chose.
      content:
        application/json: {schema: {$ref: "#/components/schemas/Result"}}
        application/x-ndjson: {}
        text/csv: {}
    Done:
      description: Success.
      content: {application/json: {schema: {type: object}}}

paths:
  /v1/login:
    post:
      operationId: login
      summary: Exchange a password for a token that is valid on every node
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [user, password]
              additionalProperties: false
              properties:
                user: &name {type: string, minLength: 1, maxLength: 63}
                password: {type: string, maxLength: 1024}
                database: {<<: *name, default: postgres, description: The token's default database.}
      responses:
        "200":
          description: The token.
          content:
            application/json:
              schema:
                type: object
                required: [token, expires_at]
                properties: {token: {type: string}, expires_at: {type: integer, description: Unix time.}}
        default: &error {$ref: "#/components/responses/Error"}
  /v1/logout:
    post:
      operationId: logout
      summary: Revoke the request's token
      responses: &done {"200": {$ref: "#/components/responses/Done"}, default: *error}
  /v1/sql:
    post:
      operationId: sql
      summary: Run one statement
      requestBody:
        required: true
        content:
          application/json:
            schema:
              <<: *statement
              properties:
                <<: *statement_members
                database: *name
                consistency: &consistency {type: string, enum: [eventual, read_committed, linearizable]}
                read_only: {type: boolean}
                format: &format {type: string, enum: [json, jsonl, csv, spreadsheet]}
                shape: &shape {type: string, enum: [arrays, objects]}
                values: &values {type: string, enum: [json, text], description: "With text, each value is null or a string in PostgreSQL's text form."}
                max_rows: &max_rows {type: integer, minimum: 0, description: Further rows are only counted.}
      responses: &result {"200": {$ref: "#/components/responses/Result"}, default: *error}
  /v1/batch:
    post:
      operationId: batch
      summary: Run several statements as one transaction
      description: If a statement after the first fails, the error's body also has the results before it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              oneOf: [{required: [statements]}, {required: [script]}]
              properties:
                statements: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/Statement"}}
                script: {type: string, description: Statements separated by semicolons.}
                database: *name
                consistency: *consistency
                read_only: {type: boolean}
                shape: *shape
                values: *values
                max_rows: *max_rows
      responses:
        "200":
          description: A result for each statement.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results: {type: array, items: {$ref: "#/components/schemas/Result"}}
                  error: *late_error
        default: *error
  /v1/transactions:
    post:
      operationId: begin
      summary: Begin a transaction, which belongs to this node and token
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                database: *name
                consistency: *consistency
                isolation: {type: string, enum: [read committed, repeatable read, serializable]}
                read_only: {type: boolean}
      responses:
        "201":
          description: The transaction.
          content:
            application/json: {schema: {type: object, required: [id], properties: {id: {type: string}}}}
          links:
            sql: {operationId: transactionSql, parameters: &link {id: "$response.body#/id"}}
            commit: {operationId: commit, parameters: *link}
            rollback: {operationId: rollback, parameters: *link}
        default: *error
  /v1/transactions/{id}/sql:
    parameters: &id [{name: id, in: path, required: true, schema: {type: string}}]
    post:
      operationId: transactionSql
      summary: Run one statement in the transaction
      requestBody:
        required: true
        content:
          application/json:
            schema: {<<: *statement, properties: {<<: *statement_members, format: *format, shape: *shape, values: *values, max_rows: *max_rows}}
      responses: *result
  /v1/transactions/{id}/commit:
    parameters: *id
    post: {operationId: commit, summary: Commit the transaction, responses: *result}
  /v1/transactions/{id}/rollback:
    parameters: *id
    post: {operationId: rollback, summary: Roll the transaction back, responses: *result}
  /v1/tables/{table}/rows:
    parameters:
      - {name: table, in: path, required: true, schema: *name, example: item}
      - &schema_option {name: schema, in: query, schema: *name}
      - &database_option {name: database, in: query, schema: *name}
      - &consistency_option {name: consistency, in: query, schema: *consistency}
      - &select {name: select, in: query, schema: {type: string}, description: Comma-separated columns to return.}
      - &shape_option {name: shape, in: query, schema: *shape}
    get:
      operationId: selectRows
      summary: Read a page of rows
      parameters:
        - &filters
          name: filters
          in: query
          description: COLUMN=OPERATOR.VALUE; all must hold. A JSON path, as in data->a->>b, may follow the column.
          example: {id: eq.1}
          schema:
            type: object
            properties:
              or: &group {type: string, pattern: '^\(.+\)$', description: "As in (a.eq.1,and(b.gt.2,c.is.null))."}
              and: *group
              not.or: *group
              not.and: *group
            additionalProperties:
              type: string
              pattern: '^(not\.)?(eq|neq|lte?|gte?|i?like|in|contains|contained|overlaps|has|is)\.'
        - &limit {name: limit, in: query, schema: {type: integer, minimum: 1}, description: For a table 100 by default.}
        - &offset {name: offset, in: query, schema: {type: integer, minimum: 0}}
        - &order
          name: order
          in: query
          schema: {type: string}
          description: Columns, as in price.desc.nullslast,name; or asc or desc for the primary key.
        - {name: after, in: query, schema: {type: string}, description: The previous page's "next".}
      responses: *result
    post:
      operationId: insertRows
      summary: Insert or upsert rows, and return them
      parameters:
        - name: duplicates
          in: query
          schema: {type: string, enum: [update, ignore]}
          description: What happens to a row whose key exists. With on_conflict alone, it is updated.
        - name: on_conflict
          in: query
          schema: {type: string}
          description: Comma-separated columns of a unique key, instead of the primary key.
      requestBody:
        required: true
        content:
          application/json:
            schema: {oneOf: [&row {$ref: "#/components/schemas/Row"}, {type: array, minItems: 1, items: *row}]}
      responses: {"201": {$ref: "#/components/responses/Result"}, default: *error}
    patch:
      operationId: updateRows
      summary: Update the matching rows, and return them
      parameters: &required_filters [{<<: *filters, required: true}]
      requestBody: {required: true, content: {application/json: {schema: *row}}}
      responses: *result
    delete:
      operationId: deleteRows
      summary: Delete the matching rows, and return them
      parameters: *required_filters
      responses: *result
  /v1/functions/{function}:
    post:
      operationId: callFunction
      summary: Call a function, and return its rows
      parameters:
        - {name: function, in: path, required: true, schema: *name, example: version}
        - *schema_option
        - *database_option
        - *consistency_option
        - *select
        - *shape_option
        - *filters
        - *limit
        - *offset
        - *order
      requestBody:
        description: Named arguments as an object, or positional ones as an array.
        content:
          application/json:
            schema: {oneOf: [{type: object, maxProperties: 100}, {type: array, maxItems: 100, items: {}}]}
      responses: *result
  /v1/branches:
    get: {operationId: listBranches, summary: List the branches in this server's object store, responses: *result}
    post:
      operationId: createBranch
      summary: Create a branch
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: *name
                from: *name
                at: &time {type: string, description: A time within the parent's history.}
      responses: {"201": {$ref: "#/components/responses/Result"}, default: *error}
  /v1/branches/{name}:
    parameters: &branch [{name: name, in: path, required: true, schema: *name, example: dev}]
    delete: {operationId: dropBranch, summary: Drop a branch, responses: *result}
  /v1/branches/{name}/reset:
    parameters: *branch
    post:
      operationId: resetBranch
      summary: Discard a branch's contents, and start it again
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {from: *name, at: *time}}
      responses: *result
  /iceberg/{database}/v1/oauth/tokens:
    parameters:
      - &database_in_path {name: database, in: path, required: true, schema: *name, example: postgres}
    post:
      operationId: icebergToken
      summary: Exchange a role's name and password for a token, as Iceberg clients do
      description: The credentials may instead be sent with HTTP Basic authentication.
      security: []
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [grant_type]
              properties:
                grant_type: {type: string, enum: [client_credentials]}
                client_id: {type: string, maxLength: 63}
                client_secret: {type: string, maxLength: 1024}
      responses:
        "200":
          description: The token.
          content: {application/json: {schema: {type: object, required: [access_token, token_type, expires_in]}}}
        default:
          description: An OAuth error.
          content: {application/json: {schema: {type: object, required: [error]}}}
  /iceberg/{database}/v1/config:
    parameters: [*database_in_path]
    get:
      operationId: icebergConfig
      summary: The settings and endpoints of a database's Iceberg REST catalog
      responses: &iceberg
        "200":
          description: As in the Iceberg REST catalog specification.
          content: {application/json: {schema: {type: object}}}
        default: *error
  /iceberg/{database}/v1/namespaces:
    parameters: [*database_in_path]
    get:
      operationId: icebergListNamespaces
      summary: The schemas with published tables that the role may read
      parameters:
        - {name: parent, in: query, schema: {type: string}, description: "Schemas are not nested, so the list is empty."}
      responses: *iceberg
  /iceberg/{database}/v1/namespaces/{namespace}:
    parameters:
      - *database_in_path
      - &namespace_in_path {name: namespace, in: path, required: true, schema: *name, example: public}
    get:
      operationId: icebergLoadNamespace
      summary: One of those schemas; HEAD answers 204 if it exists
      responses: *iceberg
  /iceberg/{database}/v1/namespaces/{namespace}/tables:
    parameters: [*database_in_path, *namespace_in_path]
    get:
      operationId: icebergListTables
      summary: The published tables of a schema that the role may read
      responses: *iceberg
  /iceberg/{database}/v1/namespaces/{namespace}/tables/{table}:
    parameters: [*database_in_path, *namespace_in_path, {name: table, in: path, required: true, schema: *name}]
    get:
      operationId: icebergLoadTable
      summary: A table's Iceberg metadata; HEAD answers 204 if it exists
      responses: *iceberg
  /v1/ws:
    get:
      operationId: openSocket
      summary: Open a WebSocket for streams, notifications and live queries
      description: >-
        Messages are JSON objects with a "type". Send hello (token, database) and wait for ready. Then send
        query (id, sql, params, window), live (id, sql, params), listen (id, channel), ack (id) or cancel (id).
        The answers are columns, rows, complete, result, listening, notification and error, with the same id.
      security: []
      responses: {"101": {description: The socket is open.}, default: *error}
  /v1/oidc:
    get:
      operationId: describeSignIn
      summary: How the dashboard signs in with the identity provider
      description: >-
        The members client_id, scope, audience and provider, which is the discovery document.
        The object is empty unless oidc_issuer and oidc_client_id are set.
      security: []
      responses: *done
  /v1/openapi.json:
    get: {operationId: describe, summary: This document, security: [], responses: *done}
  /healthz:
    get: {operationId: health, summary: The process serves requests, security: [], responses: *done}
  /readyz:
    get: {operationId: readiness, summary: The node can run statements, security: [], responses: *done}
  /metrics:
    get:
      operationId: metrics
      summary: Metrics for Prometheus
      security: []
      responses: {"200": {description: Prometheus's text format., content: {text/plain: {}}}, default: *error}
