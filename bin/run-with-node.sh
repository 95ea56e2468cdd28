# Starts a program under Node 26 or newer. Sourced by bin/keelson and 3700kvstore, which set $root to the directory of the package.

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

# Sets $cache to the compile cache directory: NODE_COMPILE_CACHE if set, otherwise $1. A read-only directory only makes
# startup slower. The path is absolute, because child processes in other directories inherit it.
find_cache() {
  case $1 in
    /*) cache=${NODE_COMPILE_CACHE:-$1} ;;
    *) cache=${NODE_COMPILE_CACHE:-$PWD/$1} ;;
  esac
}

# Like find_node, but caches the version check of the `node` on PATH. The cache file has the modification time of that
# `node`, and contains the path of the binary that ran. A version manager's shim differs from that binary and may start
# another version next time, so a shim is always checked again.
recall_node() {
  note=$cache/node-26
  on_path=$(command -v node)
  if [ -r "$note" ] && [ -n "$on_path" ] && [ ! "$note" -nt "$on_path" ] && [ ! "$note" -ot "$on_path" ]; then
    read -r node <"$note"
    [ "$node" -ef "$on_path" ] && node=node || find_node
    return
  fi
  find_node
  [ "$node" = node ] && [ -w "$cache" ] && [ "$writes_cache" != no ] || return 0
  { NODE_OPTIONS= node -p process.execPath >"$note" && touch -r "$on_path" "$note"; } 2>/dev/null
}

# Sets $node to the Node installed in the clone, or else to the Node on PATH. Each candidate is run with --version,
# because an existing binary may not work: the clone's Node needs glibc, which Alpine lacks. No other programs are run,
# because a course run starts five replicas at once.
find_node() {
  found=none
  for node in "$root/node_modules/node/bin/node" node; do
    # Ignore NODE_OPTIONS here, so that an invalid option is reported when the program starts.
    version=$(NODE_OPTIONS= "$node" --version 2>/dev/null) || continue
    major=${version#v}
    major=${major%%.*}
    [ "$major" -ge 26 ] 2>/dev/null && return 0
    found=$version
  done
  if [ -d "$root/src" ]; then advice="install Node 26, or run 'npm run setup' in $(cd "$root" && pwd)"; else advice="install Node 26"; fi
  echo "$name: needs Node 26 or newer, but the node on PATH is $found: $advice" >&2
  exit 1
}
