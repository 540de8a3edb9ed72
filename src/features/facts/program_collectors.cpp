// The collectors that are costly: packages and failed units. They work only when the files behind them have changed.
#include "facts/program_collectors.hpp"

#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/text/trimmed.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {
namespace {

Result<std::string> output_or_error(const std::string& program, ChildResult result,
                                    std::chrono::seconds limit) {
  constexpr std::size_t max_quoted = 200;
  if (result.not_started) return fail(*std::move(result.not_started));
  if (result.timed_out)
    return fail(Errc::timeout, fmt::format("{} did not finish within {} s", program, limit.count()));
  if (result.output_cut) return fail(Errc::too_large, program + " printed too much");
  if (result.ok()) return std::move(result.output);
  return fail(Errc::unavailable,
              fmt::format("{} failed with status {}: {}", program,
                          result.signal == 0 ? result.exit_code : 128 + result.signal,
                          trimmed(std::string_view(result.output).substr(0, max_quoted), " \n")));
}

Result<Collected> query_rpm(const CollectorSettings& settings, const CollectOrder& order) {
  const Result<std::string> text =
      output_of_program({"rpm", "--query", "--all", "--nodigest", "--nosignature", "--queryformat",
                         R"(%{NAME}\t%|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n)"},
                        settings, order);
  if (!text) return fail(text.error());
  Collected found{.facts = {{"package_manager", "rpm"}}};
  add_rpm_packages(*text, found.facts);
  // rpm exits with status 0 when it cannot open its database.
  if (found.facts.size() == 1)
    return fail(Errc::unavailable, "rpm lists no packages; check that `rpm -qa` works for the node's user");
  return found;
}

Result<Collected> read_installed_packages(const CollectorSettings& settings, const CollectOrder& order) {
  const std::string of_dpkg = dpkg_stamp(settings.root), of_rpm = rpm_stamp(settings.root);
  if (of_dpkg.empty() && of_rpm.empty()) return Collected();
  if (of_dpkg.empty()) return query_rpm(settings, order);
  const Result<DpkgPackages> packages = read_dpkg_packages(settings.root);
  if (!packages) return fail(packages.error());
  Collected found{.facts = {{"package_manager", "dpkg"}}};
  add_dpkg_packages(*packages, found.facts);
  if (of_rpm.empty()) return found;
  Result<Collected> other = query_rpm(settings, order);
  // Where dpkg has installed itself, it is the system's manager, and rpm's database is usually an empty leftover.
  const bool is_dpkg_system = found.facts.contains("packages.dpkg");
  if (!other) return is_dpkg_system ? found : other;
  if (!is_dpkg_system) std::swap(found, *other);
  found.facts.merge(other->facts);
  return found;
}

constexpr const char* left_out_file = "var/lib/p2p_admin-patch/left-out";

Result<Collected> collect_packages(const CollectorSettings& settings, const CollectOrder& order,
                                   std::string& last_stamp) {
  const std::filesystem::path left_out = settings.root / left_out_file;
  const std::string stamp = dpkg_stamp(settings.root) + rpm_stamp(settings.root) + change_stamp(left_out);
  if (std::exchange(last_stamp, stamp) == stamp && !order.is_forced) return Collected{.is_unchanged = true};
  Result<Collected> found = read_installed_packages(settings, order);
  if (found) add_left_out_updates(read_text(left_out), found->facts);
  return found;
}

struct UnitsMemory {
  std::string stamp;
  unsigned rounds_to_skip = 0;
};

/// systemd changes /run/systemd/units whenever a unit starts or stops. That misses `reset-failed` and units that fail
/// without starting, so it is asked in each round while units have failed, and otherwise in every tenth.
Result<Collected> collect_units(const CollectorSettings& settings, const CollectOrder& order,
                                UnitsMemory& memory) {
  if (change_stamp(settings.root / "run/systemd/system").empty()) return Collected();
  const std::string stamp = change_stamp(settings.root / "run/systemd/units");
  if (std::exchange(memory.stamp, stamp) == stamp && !order.is_forced && memory.rounds_to_skip > 0) {
    --memory.rounds_to_skip;
    return Collected{.is_unchanged = true};
  }
  const Result<std::string> text = output_of_program(
      {"systemctl", "list-units", "--state=failed", "--plain", "--full", "--no-legend", "--no-pager"},
      settings, order);
  if (!text) return fail(text.error());
  Array failed = failed_units_in(*text);
  memory.rounds_to_skip = failed.empty() ? 9 : 0;
  return Collected{.facts = {{"units.failed", std::move(failed)}}};
}

}  // namespace

std::string change_stamp(const std::filesystem::path& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0 || (S_ISREG(file.st_mode) && file.st_size == 0)) return {};
  return fmt::format("{} {} {}.{};", file.st_ino, file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec);
}

Result<std::string> output_of_program(const std::vector<std::string>& argv, const CollectorSettings& settings,
                                      const CollectOrder& order, std::chrono::seconds limit,
                                      const std::string& home) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  ChildSpec spec;
  spec.argv = argv;
  spec.environment = {"PATH=" + settings.search_path, "LC_ALL=C", "SYSTEMD_COLORS=0",
                      "APT_CONFIG=" + settings.apt_config};
  if (!home.empty()) spec.environment.push_back("HOME=" + home);
  spec.capture_limit = 16 * FactSet::max_bytes;
  spec.time_limit = limit;
  ChildResult ended;
  const auto child = ChildProcess::start(loop, spec, [&](ChildResult result) {
    ended = std::move(result);
    loop.stop();
  });
  if (!child) return fail(child.error());
  std::function<void()> watch_node = [&] {
    if (order.is_stopping) return (*child)->cancel();
    loop.post_at(clock.now() + std::chrono::milliseconds(50), [&] { watch_node(); });
  };
  watch_node();
  loop.run();
  return output_or_error(argv.front(), std::move(ended), limit);
}

std::string rpm_stamp(const std::filesystem::path& root) {
  std::string stamp;
  for (const char* folder : {"var/lib/rpm", "usr/lib/sysimage/rpm"})
    for (const char* file : {"rpmdb.sqlite", "rpmdb.sqlite-wal", "Packages", "Packages.db"})
      stamp += change_stamp(root / folder / file);
  return stamp;
}

std::string dpkg_stamp(const std::filesystem::path& root) {
  const std::string status = change_stamp(root / "var/lib/dpkg/status");
  return status.empty() ? "" : status + change_stamp(root / "var/lib/dpkg/updates");
}

std::string package_activity_stamp(const std::filesystem::path& root) {
  std::string stamp = dpkg_stamp(root) + rpm_stamp(root);
  for (const char* path : {"var/lib/apt/lists", "var/lib/apt/lists/partial", "var/cache/dnf",
                           "var/cache/libdnf5", "run/reboot-required", "run/reboot-needed", left_out_file})
    if (::access((root / path).c_str(), F_OK) == 0) stamp += path + change_stamp(root / path);
  return stamp;
}

std::set<std::filesystem::path> folder_entries(const std::filesystem::path& folder) {
  std::set<std::filesystem::path> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    paths.insert(at->path());
  return paths;
}

Result<DpkgPackages> read_dpkg_packages(const std::filesystem::path& root) {
  const std::filesystem::path path = root / "var/lib/dpkg/status";
  std::ifstream status(path);
  if (!status) return system_failure(path.native(), "open");
  DpkgPackages packages;
  apply_dpkg_status(status, packages);
  if (status.bad()) return system_failure(path.native(), "read");
  // What an interrupted dpkg has done is only in its journal.
  for (const std::filesystem::path& entry : folder_entries(root / "var/lib/dpkg/updates"))
    if (std::ifstream journal(entry); !entry.has_extension()) apply_dpkg_status(journal, packages);
  return packages;
}

Collector packages_collector(const CollectorSettings& settings) {
  return {
      .groups = {"packages", "unconfigured_packages", "left_out_updates"},
      .collect = [settings, stamp = std::string()](
                     const CollectOrder& order) mutable { return collect_packages(settings, order, stamp); },
      .is_for_packages = true};
}

Collector units_collector(const CollectorSettings& settings) {
  return {{"units"}, [settings, memory = UnitsMemory()](const CollectOrder& order) mutable {
            return collect_units(settings, order, memory);
          }};
}

}  // namespace p2p
