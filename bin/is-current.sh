# The staleness check of a clone's two builds: the bundle of the programs, and the pages. Sourced by run-with-node.sh and by
# scripts/build-stamp.mjs. It is shell because it runs before every command: Node would need several times as long for it.
#
# A build leaves the stamp node_modules/.keelson-BUILD, dated to when the build began. The build is current if:
# 1. No source has changed since. find compares the change time (ctime), which no tool can set back: a checkout, `touch -r` and an unpacked
#    archive all count. A removed file changes its directory.
# 2. The stamp names the inode of this src/. Otherwise `cp -r` could make a stale build look current, by copying the stamp after the sources.
# If anything is missing or unreadable, the build is stale.

# is_current bundle|site: needs $root, the directory of the clone. Sets $built to the build's directory, relative to $root.
is_current() {
  stamp=$root/node_modules/.keelson-$1
  case $1 in
    bundle) set -- "$root/scripts/bundle" ;;
    site) set -- "$root/scripts/build-site.ts" "$root/web" "$root/package.json" ;;
  esac
  [ -f "$stamp" ] && read -r inode built <"$stamp" && [ -d "$root/$built" ] || return 1
  changed=$(find "$root/src" "$root/package-lock.json" "$@" \( -cnewer "$stamp" -o -name src ! -inum "$inode" \) 2>&1)
  [ -z "$changed" ]
}
