# The staleness check of a clone's two builds: the bundle of the programs, and the pages. Sourced by run-with-node.sh and by
# scripts/build-stamp.mjs. It is shell because it runs before every command: Node would need several times as long for it.
#
# A build leaves the stamp node_modules/.keelson-BUILD, dated to when the build began. It names a file of the build, and the clone. The build is
# current if that file exists, this is that clone and not a copy, and no source has changed since. find compares the change time (ctime), which no
# tool can set back: a checkout, `touch -r` and an unpacked archive all count. A removed file changes its directory.

# is_current bundle|site: needs $root, the directory of the clone. Sets $built to the build's directory, relative to $root.
is_current() {
  stamp=$root/node_modules/.keelson-$1
  case $1 in
    bundle) set -- "$root/scripts/bundle" ;;
    site) set -- "$root/scripts/build-site.ts" "$root/web" "$root/package.json" ;;
  esac
  [ -f "$stamp" ] && read -r file clone <"$stamp" && [ -f "$root/$file" ] && [ "$root" -ef "$clone" ] || return 1
  built=${file%/*}
  [ -z "$(find "$root/src" "$root/package-lock.json" "$@" -cnewer "$stamp" 2>&1)" ]
}
