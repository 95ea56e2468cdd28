# Checks whether a clone's builds (the program bundle and the web pages) are up to date. Sourced by run-with-node.sh and
# by scripts/build-stamp.mjs. This is a shell script because it runs before every command, and Node would take several
# times as long.
#
# A build writes the stamp file node_modules/.keelson-BUILD, dated to the start of the build. The stamp holds the paths
# of one output file and of the clone. The build is current if the output file exists, the clone has not been copied to
# another path, and no source has changed since. find compares the change time (ctime), which no tool can set back, so
# it detects a checkout, `touch -r` and an unpacked archive. Removing a file changes the ctime of its directory.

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
