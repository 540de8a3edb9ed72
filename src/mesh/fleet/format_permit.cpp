#include "fleet/format_permit.hpp"

#include <algorithm>

#include "state/ownership.hpp"

namespace p2p {
namespace {

std::unexpected<Error> upgrade_not_finished(const std::string& where, const std::string& command) {
  return fail(Errc::conflict,
              "the upgrade of " + where +
                  " is not finished; once you no longer need to roll it back, run: " + command);
}

}  // namespace

Result<void> check_format_5(const Leadership& leadership, const StateDir& state) {
  const std::vector<std::string> others = leadership.other_coordinators();
  if (state_format(state) >= databases_format) return {};
  const std::string finish = "p2p_admin upgrade finish";
  if (!permits_databases(state)) {
    if (leadership.is_networked()) return upgrade_not_finished("the coordinator", finish);
    return upgrade_not_finished(
        "this machine",
        "install -m 600 /dev/null " + shell_quote((state.path() / databases_permit_file).native()));
  }
  for (const std::string& id : others)
    if (!leadership.store().permits_databases(id))
      return upgrade_not_finished("the coordinator " + id, finish);
  return {};
}

}  // namespace p2p
