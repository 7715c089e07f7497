# The image of a node. Build it in the root of the repository (docs/install.md):
#
#   docker build -f deploy/Dockerfile --build-arg COMMIT=$(git rev-parse --short=10 HEAD) -t spanlite:1.0.0-rc.3 .

FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG COMMIT
RUN make build COMMIT=$COMMIT && deploy/licences.sh >bin/third-party-licences && gzip -9n bin/third-party-licences

# The program needs glibc, because Pebble keeps its cache outside of Go's heap.
FROM debian:bookworm-slim
RUN useradd --uid 10001 --user-group --no-create-home --home-dir /var/lib/spanlite --shell /usr/sbin/nologin spanlite \
 && install -d -o spanlite -g spanlite -m 0700 /var/lib/spanlite
# Backups to S3 and webhooks need the public authorities.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /src/LICENSE /src/NOTICE /src/bin/third-party-licences.gz /usr/share/doc/spanlite/
COPY --from=build /src/bin/spanlite /usr/local/bin/
# With these addresses, the node starts only if it has certificates or --insecure.
ENV SPANLITE_STORE=/var/lib/spanlite/store \
    SPANLITE_LISTEN_ADDR=:7433 \
    SPANLITE_SQL_ADDR=:7432 \
    SPANLITE_HTTP_ADDR=:7480
USER 10001:10001
WORKDIR /var/lib/spanlite
VOLUME /var/lib/spanlite
EXPOSE 7432 7433 7480
HEALTHCHECK --interval=10s --timeout=5s --start-period=1m CMD ["spanlite", "health"]
ENTRYPOINT ["spanlite"]
CMD ["start"]
