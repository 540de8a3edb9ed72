#include "hosting/environments/environment_sweep.hpp"

#include <algorithm>

#include "base/text/cut_text.hpp"

namespace p2p {
namespace {

/// Arguments: ROOT SINCE and the names that are needed. Under an account, the environment is NAME/env, and pip holds `lock`
/// instead of NAME.lock. A name may be a link to another one; links go when their target has gone.
///
/// Tasks and programs outlive the node that has started them, so /proc tells which environments are in use. A process that
/// overwrites its title, and with it its variables, has mapped the library that does so.
///
/// A start that the list of names does not include yet is safe too:
///
///  1. Another node touches NAME/complete, and then sees that the environment is there.
///  2. The script renames it, and looks at that file's time again. It is recent, so the script renames it back.
///
/// After a crash, an environment is either whole or has a name that nobody uses.
constexpr std::string_view sweep_script = R"script(root=$1 since=$2 inner= status=0; shift 2
[ -n "$root" ] || root=$HOME/venv inner=/env
[ -d "$root" ] || exit 0
cd -P "$root" && exec 9>>lock || exit
flock -n 9 || { echo busy; exit 0; }
is_recent() { [ "$(stat -c %Y "$1$inner/complete" 2>/dev/null || echo 0)" -ge "$since" ]; }
delete() { rm -rf "$1" 2>/dev/null || { chmod -R u+rwX "$1"; rm -rf "$1"; }; }
set_aside() {
  if { [ -z "$inner" ] && ! flock -n 8; } || is_recent "$1"; then echo busy; return; fi
  mv -T "$1" ".removed-$1" || return
  if is_recent ".removed-$1"; then echo busy; mv -T ".removed-$1" "$1"; return; fi
  sync . && delete ".removed-$1" && echo "removed $1"
}
for each in .removed-*; do delete "$each" || status=1; done
needed=$(for name; do readlink -e "./$name$inner"; done)
running=$(printf '%s\0' /proc/[0-9]*/cmdline /proc/[0-9]*/environ /proc/[0-9]*/maps | xargs -0 cat 2>/dev/null |
  tr '\0' '\n' | grep -aF /venv/ | grep -aoE '/[^:]*/venv/[0-9a-f]{32}(/env)?/' | sort -u | xargs -rd '\n' readlink -e)
names=$(ls | sed 's/\.lock$//' | grep -xE '[0-9a-f]{32}' | sort -u)
for name in $names; do
  [ -d "$name" ] && [ ! -L "$name$inner" ] || continue
  case "$* $needed" in *"$name"*) continue ;; esac
  case $running in *"$PWD/$name"*) echo busy; continue ;; esac
  if [ -n "$inner" ]; then set_aside "$name"; else set_aside "$name" 8>>"$name.lock"; fi || status=1
done
for name in $names; do
  case "$*" in *"$name"*) continue ;; esac
  if [ -L "$name$inner" ] && [ ! -e "$name$inner" ]; then rm -rf "$name" || status=1; fi
  if [ -e "$name.lock" ] && [ ! -e "$name" ]; then flock -n "$name.lock" rm -f "$name.lock"; fi
done
exit $status)script";

constexpr std::size_t longest_sweep_line = 300;

}  // namespace

std::vector<std::string> sweep_command(const std::string& root, const std::set<std::string>& needed,
                                       WallTime since) {
  const auto unix_time = std::chrono::floor<std::chrono::seconds>(since.time_since_epoch()).count();
  std::vector<std::string> command{"sh", "-c", std::string(sweep_script),
                                   "sh", root, std::to_string(unix_time)};
  command.insert(command.end(), needed.begin(), needed.end());
  return command;
}

SweepOutcome sweep_outcome(std::string_view output) {
  constexpr std::string_view removed = "removed ";
  SweepOutcome outcome;
  while (!output.empty()) {
    const std::string_view line = output.substr(0, output.find('\n'));
    output.remove_prefix(std::min(output.size(), line.size() + 1));
    if (line == "busy")
      outcome.is_unfinished = true;
    else if (line.starts_with(removed))
      outcome.removed.push_back(cut_text(line.substr(removed.size()), longest_sweep_line));
    else if (outcome.error.empty())
      outcome.error = cut_text(line, longest_sweep_line);
  }
  return outcome;
}

}  // namespace p2p
