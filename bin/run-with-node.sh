# Sourced by bin/keelson and 3700kvstore, which set $root to the directory of the package.

# run_with_node NAME SOURCE ARGUMENT...: becomes Node >= 24 running the program NAME: of a package, or of a clone as long as it has been bundled
# from the present sources; else SOURCE, a path below src/. `exec` leaves no process in between: a signal to this process reaches the program.
run_with_node() {
  name=$1
  source=$2
  shift 2
  find_node
  if [ -d "$root/src" ]; then
    keep_compiled "$root/node_modules/.cache/compile"
    has_bundle && exec "$node" "$root/node_modules/$bundle/$name.mjs" "$@"
    exec "$node" "$root/src/$source.ts" "$@"
  fi
  [ -z "$HOME" ] || keep_compiled "${XDG_CACHE_HOME:-$HOME/.cache}/keelson"
  exec "$node" "$root/dist/programs/$name.mjs" "$@"
}

# Has Node keep compiled code in this directory between runs, which saves a tenth of the time until a member is ready. A directory that cannot be
# written is only slower. Absolute, because programs that it starts in other directories inherit it.
keep_compiled() {
  case $1 in
    /*) cache=$1 ;;
    *) cache=$PWD/$1 ;;
  esac
  NODE_COMPILE_CACHE=${NODE_COMPILE_CACHE:-$cache}
  export NODE_COMPILE_CACHE
}

# Whether `npm run setup` has bundled the present sources of this clone; sets $bundle to their directory. The file .keelson-bundle has its name, and
# the time when it was begun. Nothing may have changed since: what find compares is the time that no tool can set back. The number of the
# directory src/ tells a copy of the clone from it.
has_bundle() {
  stamp=$root/node_modules/.keelson-bundle
  [ -f "$stamp" ] && read -r inode bundle <"$stamp" &&
    [ -z "$(find "$root/src" "$root/scripts/bundle" "$root/package-lock.json" \( -cnewer "$stamp" -o -name src ! -inum "$inode" \) 2>&1)" ]
}

# Sets $node to the clone's own Node, else the one on PATH. Each is asked for its version, because a file that is there may not run:
# the clone's own needs glibc, which Alpine lacks. It runs no other programs, since a course run starts five replicas at once.
find_node() {
  found=none
  for node in "$root/node_modules/node/bin/node" node; do
    # A mistake in the user's options is for the program's own Node to report.
    version=$(NODE_OPTIONS= "$node" --version 2>/dev/null) || continue
    major=${version#v}
    major=${major%%.*}
    [ "$major" -ge 24 ] 2>/dev/null && return 0
    found=$version
  done
  if [ -d "$root/src" ]; then advice="install Node 24, or run 'npm run setup' in $(cd "$root" && pwd)"; else advice="install Node 24"; fi
  echo "$name: needs Node 24 or newer, but the node on PATH is $found: $advice" >&2
  exit 1
}
