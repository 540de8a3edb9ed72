#include "node/boot_warning.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

/// Whether a folder such as multi-user.target.wants in `units` has a link to the unit.
bool is_wanted_in(const std::filesystem::path& units, const std::string& file) {
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator at(units, error), end; !error && at != end; at.increment(error)) {
    const std::filesystem::path kind = at->path().extension();
    if ((kind == ".wants" || kind == ".requires") && std::filesystem::is_symlink(at->path() / file, ignored))
      return true;
  }
  return false;
}

/// Empty if the unit starts at boot. Asking systemctl would start a process on every node for each `status`.
std::string boot_warning(const std::string& unit) {
  const std::filesystem::path local = "/etc/systemd/system";
  std::error_code ignored;
  for (const std::string& name : {unit, unit.substr(0, unit.find('@') + 1)})
    if (std::filesystem::read_symlink(local / (name + ".service"), ignored) == "/dev/null")
      return fmt::format("{} is masked, so it will not start at boot; run there: sudo systemctl unmask {}",
                         unit, name);
  if (is_wanted_in(local, unit + ".service") || is_wanted_in("/lib/systemd/system", unit + ".service"))
    return {};
  return fmt::format("{0} will not start at boot; run there: sudo systemctl enable {0}", unit);
}

class BootWarning final : public Feature {
 public:
  explicit BootWarning(const std::string& role)
      : unit_("p2p-admin@" + role), is_packaged_(runs_in_packaged_unit(role)) {}

  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    const std::string text = is_packaged_ ? boot_warning(unit_) : "";
    if (text.empty()) return {};
    return {make_problem(ProblemCode::not_started_at_boot, {text})};
  }

 private:
  const std::string unit_;
  const bool is_packaged_;
};

}  // namespace

bool runs_in_packaged_unit(const std::string& role) {
  return read_text("/proc/self/cgroup").contains("/p2p-admin@" + role + ".service");
}

Installed install_boot_warning(NodeContext& node) { return std::make_unique<BootWarning>(node.facts.role); }

}  // namespace p2p
