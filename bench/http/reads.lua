-- SPDX-License-Identifier: Apache-2.0
-- Requests for wrk: a random account, through /v1/sql or the row route. Keys have a fixed width, so that one template serves all.
local template

function init(arguments)
  if arguments[1] == "rows" then
    template = wrk.format("GET", "/v1/tables/pgbench_accounts/rows?select=abalance&aid=eq.%06d")
  else
    local body = '{"sql": "SELECT abalance FROM pgbench_accounts WHERE aid = $1", "params": [NUMBER]}'
    template = wrk.format("POST", "/v1/sql", nil, body):gsub("NUMBER", "%%6d")
  end
end

function request()
  return template:format(math.random(100000))
end
