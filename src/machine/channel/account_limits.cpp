#include "channel/account_limits.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <sstream>

#include <grp.h>
#include <unistd.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

struct LimitItem {
  std::string_view name;
  int resource;
  rlim_t unit = 1;
};

constexpr auto limit_items = std::to_array<LimitItem>({{"core", RLIMIT_CORE, 1024},
                                                       {"data", RLIMIT_DATA, 1024},
                                                       {"fsize", RLIMIT_FSIZE, 1024},
                                                       {"memlock", RLIMIT_MEMLOCK, 1024},
                                                       {"rss", RLIMIT_RSS, 1024},
                                                       {"stack", RLIMIT_STACK, 1024},
                                                       {"as", RLIMIT_AS, 1024},
                                                       {"cpu", RLIMIT_CPU, 60},
                                                       {"nofile", RLIMIT_NOFILE},
                                                       {"nproc", RLIMIT_NPROC},
                                                       {"locks", RLIMIT_LOCKS},
                                                       {"sigpending", RLIMIT_SIGPENDING},
                                                       {"msgqueue", RLIMIT_MSGQUEUE},
                                                       {"nice", RLIMIT_NICE},
                                                       {"rtprio", RLIMIT_RTPRIO},
                                                       {"rttime", RLIMIT_RTTIME}});

struct LimitLine {
  std::string domain, type, item, value;
};

enum class LimitScope : std::uint8_t { everyone, group, account };

template <class Number>
std::optional<Number> leading_number(std::string_view text) {
  Number number{};
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) return std::nullopt;
  return number;
}

/// `range` is MIN:MAX, MIN: or :EXACT.
bool is_in_id_range(std::string_view range, id_t id) {
  const auto low = leading_number<id_t>(range),
             high = leading_number<id_t>(range.substr(range.find(':') + 1));
  if (range.starts_with(':')) return high == id;
  return low && *low <= id && (range.ends_with(':') || (high && id <= *high));
}

bool is_in_limited_group(const std::string& name, const LimitedAccount& account) {
  if (name.starts_with(':'))
    return std::ranges::any_of(account.groups, [&](gid_t each) { return is_in_id_range(name, each); });
  if (name.contains(':')) return is_in_id_range(name, account.gid);
  const group* const entry = ::getgrnam(name.c_str());  // NOLINT(concurrency-mt-unsafe): there is one thread
  return entry != nullptr && std::ranges::count(account.groups, entry->gr_gid) > 0;
}

std::optional<LimitScope> limit_scope(const std::string& domain, const LimitedAccount& account) {
  if (domain == account.name || (domain.contains(':') && is_in_id_range(domain, account.uid)))
    return LimitScope::account;
  if (account.needs_own_lines) return std::nullopt;
  if (domain == "*") return LimitScope::everyone;
  // Looking up a group may wait for a directory server, and root must work without one.
  if (account.uid == 0 && domain != "@root" && !domain.contains(':')) return std::nullopt;
  if (domain.starts_with('@') && is_in_limited_group(domain.substr(1), account)) return LimitScope::group;
  return std::nullopt;
}

std::optional<rlim_t> limit_value(const LimitItem& item, std::string_view text) {
  if (item.resource == RLIMIT_NICE)
    return leading_number<int>(text).transform(
        [](int nice) { return static_cast<rlim_t>(20 - std::clamp(nice, -20, 19)); });
  if (text == "unlimited" || text == "infinity" || text == "-1") return RLIM_INFINITY;
  return leading_number<rlim_t>(text).transform(
      [&](rlim_t count) { return count >= RLIM_INFINITY / item.unit ? RLIM_INFINITY : count * item.unit; });
}

void add_limit(const LimitLine& line, ConfiguredLimits& limits) {
  if (line.type != "soft" && line.type != "hard" && line.type != "-") return;
  if (const auto nice = leading_number<int>(line.value); nice && line.item == "priority")
    limits.priority = nice;
  const auto item = std::ranges::find(limit_items, line.item, &LimitItem::name);
  const auto value = item == limit_items.end() ? std::nullopt : limit_value(*item, line.value);
  if (value && line.type != "hard") limits.soft[item->resource] = *value;
  if (value && line.type != "soft") limits.hard[item->resource] = *value;
}

/// A file in /etc replaces the distribution's file of the same name in /usr/etc.
std::string read_limits_files() {
  std::map<std::string, std::filesystem::path> files;
  for (const std::filesystem::path folder : {"/usr/etc/security", "/etc/security"}) {
    std::error_code error;
    if (std::filesystem::exists(folder / "limits.conf", error)) files[""] = folder / "limits.conf";
    for (std::filesystem::directory_iterator entry(folder / "limits.d", error), end; !error && entry != end;
         entry.increment(error))
      if (const std::string name = entry->path().filename(); name.ends_with(".conf") && name[0] != '.')
        files[name] = entry->path();
  }
  std::string text;
  for (const auto& [name, path] : files) text += read_text(path) + '\n';
  return text;
}

/// A limit above what the kernel or a container permits is lowered to that.
rlimit reserve_limit(int resource, const ConfiguredLimits& limits) {
  rlimit own{};
  (void)::getrlimit(resource, &own);
  rlim_t hard = limits.hard.contains(resource) ? limits.hard.at(resource) : own.rlim_max;
  if (resource == RLIMIT_NOFILE)
    hard = std::min(hard, leading_number<rlim_t>(read_text("/proc/sys/fs/nr_open")).value_or(hard));
  if (const rlimit raised{own.rlim_cur, hard}; hard > own.rlim_max && ::setrlimit(resource, &raised) != 0)
    hard = own.rlim_max;
  return {std::min(hard, limits.soft.contains(resource) ? limits.soft.at(resource) : own.rlim_cur), hard};
}

}  // namespace

ConfiguredLimits parse_limits(std::string_view text, const LimitedAccount& account) {
  std::multimap<LimitScope, LimitLine> matching;
  std::istringstream lines{std::string(text)};
  for (std::string each; std::getline(lines, each);) {
    LimitLine line;
    std::istringstream(each.substr(0, each.find('#'))) >> line.domain >> line.type >> line.item >> line.value;
    const std::optional<LimitScope> scope = limit_scope(line.domain, account);
    if (!scope) continue;
    if (line.type == "-" && line.item.empty() && scope != LimitScope::everyone) return {};  // exempt
    for (std::string* word : {&line.type, &line.item, &line.value})
      for (char& c : *word) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    matching.emplace(*scope, std::move(line));
  }
  ConfiguredLimits limits;
  for (const auto& [scope, line] : matching) add_limit(line, limits);
  return limits;
}

ResourceLimits reserve_limits(const std::string& name, uid_t uid, gid_t gid) {
  std::vector<gid_t> groups(static_cast<std::size_t>(std::max(0, ::getgroups(0, nullptr))), gid);
  (void)!::getgroups(static_cast<int>(groups.size()), groups.data());
  const bool is_debian_root = uid == 0 && ::access("/etc/debian_version", F_OK) == 0;
  const ConfiguredLimits configured =
      parse_limits(read_limits_files(), {name, uid, gid, std::move(groups), is_debian_root});
  if (configured.priority) (void)::setpriority(PRIO_PROCESS, 0, *configured.priority);
  ResourceLimits limits;
  for (const LimitItem& item : limit_items)
    if (configured.soft.contains(item.resource) || configured.hard.contains(item.resource))
      limits[item.resource] = reserve_limit(item.resource, configured);
  return limits;
}

bool apply_limits(const ResourceLimits& limits) {
  return std::ranges::all_of(limits,
                             [](const auto& each) { return ::setrlimit(each.first, &each.second) == 0; });
}

}  // namespace p2p
