#include "cli/commands/doctor/machine.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "auth/secret_check.hpp"
#include "base/processes/user_name.hpp"
#include "cli/output/cells.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/folder_listing.hpp"
#include "net/addresses/port_holder.hpp"
#include "state/state_dir.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t mebibyte = 1024 * 1024;
constexpr std::uint64_t enough_space = 512 * mebibyte;  // several service builds and months of audit log
constexpr std::uint64_t least_space = 32 * mebibyte;    // with less, a build or the audit log soon fails
constexpr std::uint64_t much_audit = 64 * mebibyte;     // less is no trouble on any disk
constexpr std::uint64_t least_files = 1000;
constexpr std::uint64_t enough_descriptors = 4096;
constexpr std::uint64_t least_descriptors = 256;
constexpr std::uint64_t reserve = 32;  // descriptors the listener leaves for the rest of the node

/// The longest existing parent of `path`.
fs::path nearest_existing(const std::string& path) {
  std::error_code error;
  fs::path at = fs::absolute(path, error).lexically_normal();
  while (!fs::exists(at, error) && at.has_relative_path()) at = at.parent_path();
  return at;
}

std::string hint_of(const Error& error) {
  const Value& hint = error.detail()["hint"];
  return hint.is_string() ? hint.as_string() : "correct the error shown above";
}

std::string free_space_text(std::uint64_t bytes) {
  return bytes >= 10 * 1024 * mebibyte ? fmt::format("{} GiB", bytes / mebibyte / 1024)
                                       : fmt::format("{} MiB", bytes / mebibyte);
}

}  // namespace

void check_state_dir(const std::string& path, DoctorReport& report) {
  constexpr std::string_view name = "state dir";
  struct stat facts{};
  if (::lstat(path.c_str(), &facts) != 0) {
    const fs::path existing = nearest_existing(path);
    if (::access(existing.c_str(), W_OK) == 0)
      return report.ok(name, path + " does not exist yet; the first start creates it");
    const int why = errno;
    return report.fail(name,
                       fmt::format("{} cannot be created in {}: {}", path, existing.string(),
                                   std::generic_category().message(why)),
                       "choose a directory you can write to: --state-dir DIR or P2P_STATE_DIR");
  }
  if (const uid_t user = user_of_node(path); user != ::geteuid()) {
    if ((facts.st_mode & 077) == 0) return report.ok(name, path + ", private to " + user_in_words(user));
    return report.fail(name, path + ": users other than " + user_in_words(user) + " have access to it",
                       "chmod 700 " + quoted_for_shell(path));
  }
  const Result<StateDir> state = StateDir::open(path);
  if (!state) return report.fail(name, state.error().message(), hint_of(state.error()));
  if (::access(path.c_str(), W_OK) != 0)
    return report.fail(name,
                       fmt::format("{} cannot be written: {}", path, std::generic_category().message(errno)),
                       "mount its file system read-write, or choose another directory: --state-dir DIR");
  report.ok(name, path + ", private to " +
                      (report.packaged_role().empty() ? "this user" : user_in_words(::geteuid())));
}

void report_space(const std::string& path, std::uint64_t bytes, std::uint64_t files, DoctorReport& report) {
  constexpr std::string_view name = "disk";
  const std::string text = fmt::format("{} free for the state directory ({})", free_space_text(bytes), path);
  const std::string repair = "free some space; see what uses it: du -xsh " + quoted_for_shell(path) + "/*";
  if (bytes < least_space)
    return report.fail(name, text + ": compiling services and writing the audit log will fail", repair);
  if (files < least_files)
    return report.fail(name, fmt::format("only {} can be created in {}", quantity(files, "more file"), path),
                       repair);
  if (bytes < enough_space) return report.warn(name, text, repair);
  report.ok(name, text);
}

void check_space(const std::string& path, DoctorReport& report) {
  const fs::path existing = nearest_existing(path);
  struct statvfs facts{};
  if (::statvfs(existing.c_str(), &facts) != 0)
    return report.warn("disk",
                       fmt::format("{}: {}", existing.string(), std::generic_category().message(errno)),
                       "df " + existing.string());
  const bool unlimited_files = facts.f_files == 0;  // btrfs and others have no inode limit
  report_space(existing.string(), std::uint64_t{facts.f_bavail} * facts.f_frsize,
               unlimited_files ? least_files : facts.f_favail, report);
}

void report_audit_log(const AuditUsage& usage, std::uint64_t disk_bytes, DoctorReport& report) {
  constexpr std::string_view name = "audit log";
  if (usage.oldest.empty()) return;  // no node has run here
  const std::string text = fmt::format(
      "{}, records since {}", usage.bytes < mebibyte ? "less than 1 MiB" : free_space_text(usage.bytes),
      usage.oldest.substr(0, 10));
  if (usage.bytes < much_audit || usage.bytes < disk_bytes / 10) return report.ok(name, text);
  report.warn(
      name,
      text + fmt::format(": {} % of the disk", usage.bytes * 100 / std::max<std::uint64_t>(disk_bytes, 1)),
      "to delete old records, set audit.max_size or audit.max_age, and send the node SIGHUP");
}

void check_audit_log(const std::string& state_dir, const std::string& file, DoctorReport& report) {
  std::vector<fs::path> logs;
  std::error_code error;
  if (!file.empty()) logs.emplace_back(file);
  for (fs::directory_iterator at(fs::path(state_dir) / "nodes", error), end; !error && at != end;
       at.increment(error))
    logs.push_back(at->path() / "audit.jsonl");
  AuditUsage all;
  for (const fs::path& log : logs) {
    const AuditUsage one = audit_usage(log);
    all.bytes += one.bytes;
    if (!one.oldest.empty() && (all.oldest.empty() || one.oldest < all.oldest)) all.oldest = one.oldest;
  }
  struct statvfs facts{};
  if (logs.empty() || ::statvfs(logs.front().parent_path().c_str(), &facts) != 0) return;
  report_audit_log(all, std::uint64_t{facts.f_blocks} * facts.f_frsize, report);
}

uid_t user_of_node(const std::string& state_dir) {
  struct stat facts{};
  const uid_t us = ::geteuid();
  return us == 0 && ::stat(state_dir.c_str(), &facts) == 0 ? facts.st_uid : us;
}

void check_services_dir(const std::string& path, DoctorReport& report, uid_t user) {
  constexpr std::string_view name = "services dir";
  const ServicesListing all = list_services(path, user);
  if (!all.unreadable.empty())
    return report.fail(name, path + " cannot be read: " + all.unreadable, "ls -ld " + quoted_for_shell(path));
  if (!all.exists)
    return report.warn(name, path + " does not exist: nodes will only have the built-in services",
                       "mkdir -p " + quoted_for_shell(path) +
                           ", or choose another folder: --services-dir DIR or SERVICES_DIR");
  if (const auto way = check_path_permissions(path, user); !way)
    return report.fail(name, way.error().message,
                       "fix these permissions; until then, no service is loaded from the services folder");
  std::size_t services = 0, invalid = 0;
  for (const FolderListing& folder : all.folders) {
    if (!folder.has_program()) continue;
    ++services;
    if (!folder.problem) continue;
    ++invalid;
    report.fail(name, folder.problem->message,
                "p2p_admin lint " + quoted_for_shell(path + '/' + folder.name));
  }
  for (const std::string& folder : all.invalid_names)
    report.warn(name, quoted_for_shell(path + '/' + folder) + " is not loaded: invalid name for a service",
                "rename the folder, using only lower-case letters, digits, _ and -, starting with a letter");
  if (invalid == 0) report.ok(name, path + ", " + quantity(services, "service"));
}

void check_ports(const std::string& address, std::span<const std::uint16_t> ports, DoctorReport& report) {
  for (const std::uint16_t port : ports) {
    const std::string name = fmt::format("port {}", port);
    const Result<Endpoint> at = Endpoint::parse(address, port);
    const auto holder = at ? port_holder(*at) : std::nullopt;
    if (!holder) {
      report.ok(name, "free");
      continue;
    }
    const bool is_node = holder->text().find("p2p_admin (pid ") != std::string::npos;
    if (is_node)
      report.ok(name, holder->text());
    else
      report.warn(
          name, fmt::format("in use by {}", holder->text()),
          holder->processes.empty()
              ? fmt::format("to find the program that uses the port, run as root: ss -ltnp 'sport = :{}'",
                            port)
              : "a node cannot use this port: stop that program, or choose another --port");
  }
}

void check_proxies(std::span<const std::uint16_t> ports, DoctorReport& report) {
  for (const std::uint16_t port : ports)
    if (const auto proxy = public_client_of({.port = port}))
      report.warn("proxy", proxy_warning(*proxy),
                  "configure the proxy to send X-Forwarded-For, or set auth.local_trust = false");
}

void check_secret_strength(const std::optional<Secret>& secret, DoctorReport& report) {
  constexpr std::string_view name = "secret";
  if (!secret)
    return report.ok(name,
                     "JWT_SECRET_KEY is not set: tokens are signed with a key from the state directory");
  if (const auto strong = check_secret(secret->reveal()); !strong)
    return report.fail(name, strong.error().message(), hint_of(strong.error()));
  report.ok(name, fmt::format("JWT_SECRET_KEY is set ({} bytes)", secret->size()));
}

void report_open_files(std::uint64_t limit, DoctorReport& report) {
  constexpr std::string_view name = "open files";
  const std::string text =
      limit == RLIM_INFINITY
          ? std::string("no limit")
          : fmt::format("the limit is {} for a node started here, which allows about {} connections", limit,
                        std::min(limit / 10 * 9, limit - std::min<std::uint64_t>(limit, reserve)));
  const std::string repair =
      "run ulimit -n 16384 before starting the node, or set LimitNOFILE=16384 in the systemd unit";
  if (limit < least_descriptors) return report.fail(name, text, repair);
  if (limit < enough_descriptors) return report.warn(name, text, repair);
  report.ok(name, text);
}

void check_open_files(DoctorReport& report) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) report_open_files(limit.rlim_cur, report);
}

}  // namespace p2p
