# `npm run proto`: from the .proto files to src/protocol/etcd/proto.
version: v2
plugins:
  - local: protoc-gen-es
    out: src/protocol/etcd/proto
    opt:
      - target=ts
      - import_extension=ts
      - erasable_syntax=true
      # Descriptors are built on first use. The path is relative to `out`.
      - rewrite_imports=@bufbuild/protobuf/codegenv2:./descriptors.js
