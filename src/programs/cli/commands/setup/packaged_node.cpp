#include "cli/commands/setup/packaged_node.hpp"

#include <array>
#include <charconv>
#include <cstdlib>
#include <iomanip>
#include <sstream>

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/settings/installation.hpp"

namespace p2p {
namespace {

// As in packaging/p2p-admin@.service.
constexpr const char* packaged_user_name = "p2p_admin";
constexpr const char* packaged_working_directory = "/etc/p2p_admin";
constexpr std::chrono::hours systemctl_timeout{3};  // a stop and a start; the unit has limits of its own

void set_property(PackagedUnit& unit, std::string_view name, const std::string& value) {
  if (name == "ActiveState") unit.state = value;
  if (name == "UnitFileState") unit.is_enabled = value.starts_with("enabled");
  if (name == "LimitNOFILESoft") std::from_chars(value.data(), value.data() + value.size(), unit.open_files);
  if (name == "ProtectHome" && value == "yes") unit.hidden.insert(unit.hidden.end(), {"/home", "/root"});
  if (name == "PrivateTmp" && value == "yes") unit.hidden.insert(unit.hidden.end(), {"/tmp", "/var/tmp"});
  if (name != "Environment") return;
  std::istringstream words(value);
  for (std::string word; words >> std::quoted(word);) unit.environment.push_back(word);
}

bool runs_nodes_by_hand(const Environment& environment) {
  const std::string own = default_state_dir(environment);
  std::error_code ignored;
  return !environment.get("P2P_CONFIG").empty() || !environment.get("P2P_NODE_STATE_DIR").empty() ||
         (state_dir_in_use(own) == own && std::filesystem::exists(own + "/nodes", ignored));
}

}  // namespace

std::optional<PackagedUser> packaged_user() {
  passwd user{};
  passwd* found = nullptr;
  std::array<char, 4096> texts{};
  if (::getpwnam_r(packaged_user_name, &user, texts.data(), texts.size(), &found) != 0 || found == nullptr)
    return std::nullopt;
  return PackagedUser{user.pw_uid, user.pw_gid};
}

bool is_packaged_program() { return is_installed_program() && packaged_user(); }

Result<std::string> systemctl(std::vector<std::string> arguments) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  arguments.insert(arguments.begin(), "systemctl");
  return output_of(loop, std::move(arguments), systemctl_timeout);
}

PackagedUnit PackagedUnit::read(const std::string& role) {
  PackagedUnit unit;
  unit.role = role;
  unit.name = "p2p-admin@" + role;
  unit.environment = {"XDG_STATE_HOME=/var/lib", "HOME=/var/cache/p2p_admin"};
  const std::string wanted =
      "--property=ActiveState,UnitFileState,LimitNOFILESoft,ProtectHome,PrivateTmp,Environment";
  std::istringstream lines(systemctl({"show", wanted, unit.name}).value_or(""));
  for (std::string line; std::getline(lines, line);)
    if (const auto equals = line.find('='); equals != line.npos)
      set_property(unit, std::string_view(line).substr(0, equals), line.substr(equals + 1));
  return unit;
}

ConfigSources PackagedUnit::sources() const {
  ConfigSources sources;
  sources.role = role;
  sources.managed_file = packaged_managed_file(role);
  for (const std::string& variable : environment)
    if (const auto equals = variable.find('='); equals != variable.npos)
      sources.environment.set(variable.substr(0, equals), variable.substr(equals + 1));
  sources.files = ConfigSources::default_files(sources.environment, {});
  return sources;
}

std::optional<PackagedUnit> find_packaged_unit(const Environment& environment) {
  if (!is_packaged_program() || runs_nodes_by_hand(environment)) return std::nullopt;
  PackagedUnit coordinator = PackagedUnit::read("coordinator");
  if (coordinator.is_in_use()) return coordinator;
  if (PackagedUnit worker = PackagedUnit::read("worker"); worker.is_in_use()) return worker;
  if (::geteuid() != 0) return std::nullopt;
  return coordinator;
}

bool is_root_socket_on() { return systemctl({"is-active", root_socket_unit}).has_value(); }

ActingAsNode::ActingAsNode() : group_(::getgid()), status_(begin()) {}

/// The real user changes too, because access(2) goes by it. The saved user stays root.
Result<void> ActingAsNode::begin() {
  std::error_code ignored;
  folder_ = std::filesystem::current_path(ignored);
  const std::optional<PackagedUser> user = packaged_user();
  if (!user)
    return fail(Errc::unavailable, "the user p2p_admin does not exist; reinstall the package p2p-admin");
  if (::initgroups(packaged_user_name, user->gid) != 0 || ::setresgid(user->gid, user->gid, group_) != 0 ||
      ::setresuid(user->uid, user->uid, 0) != 0)
    return system_failure(packaged_user_name, "switching to this user");
  if (::chdir(packaged_working_directory) != 0)
    return system_failure(packaged_working_directory, "entering it as the user p2p_admin");
  return {};
}

ActingAsNode::~ActingAsNode() {
  if (::setresuid(0, 0, 0) != 0 || ::setresgid(group_, group_, group_) != 0 || ::setgroups(0, nullptr) != 0)
    std::abort();
  std::error_code ignored;
  std::filesystem::current_path(folder_, ignored);
}

}  // namespace p2p
