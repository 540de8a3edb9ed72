#include "tests/simulation/services/versions.hpp"

#include <algorithm>
#include <array>
#include <fstream>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "testing/cluster/disk.hpp"

namespace p2p::sim {
namespace {

constexpr std::array<std::string_view, 6> behaviour_names{"good",           "starts_slowly", "warms_up",
                                                          "fails_to_start", "unhealthy",     "crashes"};

std::string service_toml_of(const Workload& workload, const Runtime& runtime, const Version& version) {
  std::string text = workload.stops_first && !runtime.are_programs ? "reload = \"stop-first\"\n" : "";
  if (workload.data == Data::declared) text += "stateful = true\n";
  if (workload.data == Data::disposable) text += "stateful = false\n";
  text += fmt::format("exclusive = {}\n[timeouts]\nstart = \"90s\"\nstop = \"{}s\"\n", workload.is_exclusive,
                      runtime.stop_time.count() + 5);
  text += "[health]\ninterval = \"4s\"\n";
  if (version.behaviour == Behaviour::warms_up)
    text += fmt::format("warm_up = \"{}s\"\n", 2 * warm_up_time.count());
  if (workload.reads_variables) text += "[vars]\nGREETING = \"GREETING\"\nTOKEN = \"TOKEN\"\n";
  if (runtime.are_programs)
    text += fmt::format("[program]\nrun = [\"./script\"]\nport = {}\n",
                        workload.stops_first ? "8080" : "\"auto\"");
  if (runtime.are_programs && workload.has_release)
    text += "release = [\"./script\"]\nrelease_timeout = \"3m\"\n";
  return text;
}

}  // namespace

std::string Workload::situation(const std::string& text) const {
  constexpr std::array<std::string_view, 4> kinds{"no files", "stateful", "unstated", "not stateful"};
  return fmt::format("{}: {}", kinds.at(static_cast<std::size_t>(data)), text);
}

std::string Version::script() const {
  return fmt::format("{} {}", number, behaviour_names.at(static_cast<std::size_t>(behaviour)));
}

Version Version::of_script(const std::string& script) {
  const auto* const name = std::ranges::find(behaviour_names, script.substr(script.find(' ') + 1));
  return {std::stoi(script), static_cast<Behaviour>(name - behaviour_names.begin())};
}

PackedVersion pack_version(const Workload& workload, const Runtime& runtime, const Version& version) {
  PackedVersion packed;
  packed.service_toml = service_toml_of(workload, runtime, version);
  const Disk folder;
  const auto write = [&folder](const char* name, const std::string& text) {
    std::ofstream(folder.path() / name) << text;
    // The hash of a package must not depend on the umask.
    std::filesystem::permissions(folder.path() / name, static_cast<std::filesystem::perms>(0644));
  };
  write("service.toml", packed.service_toml);
  write("script", version.script());
  write("name", workload.name);
  const auto append = [&packed](std::string_view piece, std::size_t /*expected*/) {
    packed.archive += piece;
    return Result<void>();
  };
  packed.hash = pack_folder(folder.path(), append).value().hash;
  return packed;
}

}  // namespace p2p::sim
