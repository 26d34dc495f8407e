# SPDX-License-Identifier: Apache-2.0
FROM debian:12-slim AS build
WORKDIR /src
COPY . .
RUN tools/setup package && make release profiled && tools/package build/release /packages deb

FROM debian:12-slim
COPY --from=build /packages /packages
RUN useradd --uid 10001 --user-group --home-dir /var/lib/dbaspot dbaspot \
    && apt-get update && apt-get install --yes --no-install-recommends \
        /packages/*.deb ca-certificates curl libavro23 libcurl4 libjansson4 libxml2 postgresql-client \
    && rm -rf /packages /var/lib/apt/lists/*
COPY packaging/container/ /usr/local/bin/
USER 10001
VOLUME /var/lib/dbaspot
EXPOSE 5432 7432 8080
HEALTHCHECK --start-period=1m CMD ["pg_isready", "--host", "127.0.0.1"]
CMD ["dbaspot", "container"]
