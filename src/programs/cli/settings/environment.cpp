#include "cli/settings/environment.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include <stdlib.h>
#include <unistd.h>

#include "base/portable_build.hpp"
#include "config/written_path.hpp"

namespace p2p {
namespace {

constexpr std::array node_variables = std::to_array<std::string_view>(
    {"REDIS_URL", "REDIS_URL_FILE", "JWT_SECRET_KEY", "JWT_SECRET_KEY_FILE", "JWT_SECRET_KEY_PREVIOUS",
     "JWT_SECRET_KEY_PREVIOUS_FILE", "SERVICES_DIR", "CREDENTIALS_DIRECTORY", "NOTIFY_SOCKET",
     "XDG_STATE_HOME", "HOME"});
constexpr std::array secret_variables = std::to_array<const char*>(
    {"JWT_SECRET_KEY", "JWT_SECRET_KEY_FILE", "JWT_SECRET_KEY_PREVIOUS", "JWT_SECRET_KEY_PREVIOUS_FILE",
     "REDIS_URL", "REDIS_URL_FILE", "P2P_CACHE_REDIS_URL", "P2P_CACHE_REDIS_URL_FILE", "P2P_AUTH_SECRET_FILE",
     "P2P_API_TOKEN", "P2P_JOIN_TOKEN", "P2P_JOIN_TOKEN_FILE", "P2P_CLAIM"});

/// A secret may contain blanks and quotes at its ends: without them it would be another one.
bool is_exact(std::string_view name) { return name == "JWT_SECRET_KEY" || name == "JWT_SECRET_KEY_PREVIOUS"; }

bool is_node_variable(std::string_view name) {
  return name.starts_with("P2P_") || std::ranges::find(node_variables, name) != node_variables.end();
}

void wipe_variable(const char* name) {
  if (char* text = ::getenv(name))  // /proc/PID/environ shows this memory, so it is overwritten
    for (; *text != '\0'; ++text) *text = 'x';
  ::unsetenv(name);
}

}  // namespace

Environment Environment::capture() {
  Environment result;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const auto equals = text.find('=');
    if (equals == text.npos) continue;
    std::string name(text.substr(0, equals)), value(text.substr(equals + 1));
    if (is_node_variable(name))
      result.set(std::move(name), std::move(value));
    else
      result.unrelated_.insert_or_assign(std::move(name), std::move(value));
  }
  for (const char* name : secret_variables) wipe_variable(name);
  return result;
}

Environment& Environment::set(std::string name, std::string value) {
  variables_.insert_or_assign(std::move(name), Secret(std::move(value)));
  return *this;
}

std::optional<std::string_view> Environment::find(std::string_view name) const {
  const auto at = variables_.find(name);
  if (at == variables_.end()) return std::nullopt;
  return is_exact(name) ? at->second.reveal() : written_variable(at->second.reveal());
}

std::map<std::string, std::string, std::less<>> Environment::for_services() const {
  std::map<std::string, std::string, std::less<>> variables = unrelated_;
  for (const char* name : {"HOME", "REDIS_URL"})
    if (const auto value = find(name)) variables.emplace(name, *value);
  return variables;
}

std::string default_state_dir(const Environment& environment) {
  if (const auto xdg = environment.get("XDG_STATE_HOME"); !xdg.empty())
    return std::string(xdg) + "/p2p_admin";
  const auto home = environment.get("HOME");
  return (home.empty() ? std::string("/var/lib") : std::string(home) + "/.local/state") + "/p2p_admin";
}

void find_sdk(Config& config) {
  std::error_code error;
  config.program = std::filesystem::read_symlink("/proc/self/exe", error).string();
  const std::filesystem::path program = std::filesystem::path(config.program).parent_path();
  const std::filesystem::path places[][4] = {
      {program / "sdk/include", program / "libp2psdk.so", program / "sdk/python",
       program / "p2p_service_host"},
      {program / "../include/p2p_admin", program / "../lib/p2p_admin/libp2psdk.so",
       program / "../lib/p2p_admin/python", program / "../libexec/p2p_admin/p2p_service_host"},
  };
  for (const auto& [include, library, python, host] : places) {
    if (!std::filesystem::exists(is_portable_build ? python : library, error)) continue;
    if (std::filesystem::exists(include / "p2p/service.hpp", error))
      config.sdk_include = std::filesystem::weakly_canonical(include, error).string();
    config.sdk_library = std::filesystem::weakly_canonical(library, error).string();
    config.sdk_python = std::filesystem::weakly_canonical(python, error).string();
    config.host_program = std::filesystem::weakly_canonical(host, error).string();
    return;
  }
}

}  // namespace p2p
