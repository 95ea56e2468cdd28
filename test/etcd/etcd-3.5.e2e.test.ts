// Repeats some of the etcd tests with etcd 3.5, by putting its etcd and etcdctl first on the PATH.
import path from "node:path";
import { describe } from "node:test";
import { ETCD_35, skipWithoutEtcd35 } from "../support/system-programs.ts";

const FILES = [
  "differential/keelson",
  "etcd-directory",
  "stopped-member",
  "clients/snapshot",
  "history",
  "clients/grpc-proxy",
];

process.env["PATH"] = [ETCD_35, process.env["PATH"]].join(path.delimiter);
for (const file of FILES)
  void describe(`${file} with etcd 3.5`, { skip: skipWithoutEtcd35() }, () => import(`./${file}.e2e.test.ts`));
