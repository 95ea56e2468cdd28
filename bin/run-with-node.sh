# Starts a program under Node 24 or newer. Sourced by bin/keelson and 3700kvstore, which set $root to the directory of the package.

# run_with_node NAME BUNDLE SOURCE ARGUMENT...: runs the program NAME from BUNDLE.mjs. A clone whose bundle is stale runs src/SOURCE.ts instead.
# `exec` leaves no process in between, so a signal to this process reaches the program.
run_with_node() {
  name=$1
  bundle=$2
  source=$3
  shift 3
  if [ -d "$root/src" ]; then
    find_node
    find_cache "$root/node_modules/.cache/compile"
    export NODE_COMPILE_CACHE="$cache"
    . "$root/bin/is-current.sh"
    is_current bundle && exec "$node" "$root/$built/$bundle.mjs" "$@"
    exec "$node" "$root/src/$source.ts" "$@"
  fi
  cache=$NODE_COMPILE_CACHE
  [ -z "$HOME" ] || find_cache "${XDG_CACHE_HOME:-$HOME/.cache}/keelson"
  case $bundle in
    keelson-*) ;; # these have a better cache in the same directory (scripts/bundle/cached-start.mjs)
    *) [ -z "$cache" ] || export NODE_COMPILE_CACHE="$cache" ;;
  esac
  recall_node
  exec "$node" "$root/dist/programs/$bundle.mjs" "$@"
}

# Sets $cache to the directory for compiled code: the user's choice, else this one. A read-only directory is only slower.
# The path is absolute, because child processes in other directories inherit it.
find_cache() {
  case $1 in
    /*) cache=${NODE_COMPILE_CACHE:-$1} ;;
    *) cache=${NODE_COMPILE_CACHE:-$PWD/$1} ;;
  esac
}

# Like find_node, but asks the Node on PATH only once. The cache has a note with that file's time of modification, and with the path of
# the binary that ran. A version manager's shim is another file than that binary, and may start another version next time.
recall_node() {
  note=$cache/node-24
  on_path=$(command -v node)
  if [ -r "$note" ] && [ -n "$on_path" ] && [ ! "$note" -nt "$on_path" ] && [ ! "$note" -ot "$on_path" ]; then
    read -r node <"$note"
    [ "$node" -ef "$on_path" ] && node=node || find_node
    return
  fi
  find_node
  [ "$node" = node ] && [ -w "$cache" ] || return 0
  { NODE_OPTIONS= node -p process.execPath >"$note" && touch -r "$on_path" "$note"; } 2>/dev/null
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
