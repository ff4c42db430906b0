# From the top of the checkout:
#
#     docker build -f Sources/Deployment/Dockerfile -t conclave:0.5.0 .

FROM swift:6.3-bookworm AS build
WORKDIR /src
COPY . .
RUN .ci/packaged-tool /out/conclave

FROM debian:bookworm-slim
# TLS and Kerberos load these libraries when they are configured. Schedules need the time zones.
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates libgssapi-krb5-2 libssl3 libstdc++6 tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 1000 --user-group --no-create-home conclave \
    && install -d -o 1000 -g 0 -m 770 /conf /data /datalog
COPY Sources/Deployment/health-check /usr/local/bin/health-check
COPY --from=build /out/conclave /usr/local/bin/conclave

# The folders and the user id are those of ZooKeeper's official image, so its volumes fit.
ENV ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog
# Swift's backtracer would keep a server that has trapped alive for seconds. The trap's message is still printed.
ENV SWIFT_BACKTRACE=enable=no
USER 1000:1000
VOLUME ["/data", "/datalog"]
EXPOSE 2181 2888 3888 8080
# A server answers once it has loaded its data. The start period ends at the first success.
HEALTHCHECK --interval=10s --timeout=15s --start-period=5m CMD ["health-check"]
ENTRYPOINT ["conclave"]
CMD ["server"]
