apiVersion: v2
name: keelson
description: A replicated key-value database with etcd's v3 API
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
