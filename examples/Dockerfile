# The image of a release with a shell: docker build -t kstorage:alpine - <examples/Dockerfile
FROM alpine:3
COPY --from=kstorage /usr/local/bin/ /usr/local/bin/
RUN install -d -o 1000 -g 1000 /var/lib/kafka /data
USER 1000:1000
ENTRYPOINT ["kstorage"]
