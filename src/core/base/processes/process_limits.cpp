#include "base/processes/process_limits.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <initializer_list>
#include <system_error>

#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

namespace p2p {
namespace {

constexpr std::uint64_t kib = 1024, mib = 1024 * kib;

struct Limited {
  int resource;
  std::string_view name, flag, systemd;  // "open files", of ulimit, "LimitNOFILE"
  std::uint64_t unit;                    // of ulimit, in bytes
  std::uint64_t least;                   // with less a node does not start, or crashes soon
  std::uint64_t enough;                  // with less it fails under load, or with a few services
};

// Measured with a node of two loops and no services, and rounded up.
constexpr std::array limits{
    Limited{RLIMIT_NOFILE, "open files", "-n", "LimitNOFILE", 1, 48, 256},
    Limited{RLIMIT_AS, "virtual memory", "-v", "LimitAS", kib, 192 * mib, 1024 * mib},
    Limited{RLIMIT_DATA, "data memory", "-d", "LimitDATA", kib, 64 * mib, 512 * mib},
    Limited{RLIMIT_STACK, "stack", "-s", "LimitSTACK", kib, 64 * kib, 1024 * kib},
    Limited{RLIMIT_FSIZE, "file size", "-f", "LimitFSIZE", kib, 64 * kib, 64 * mib},
    Limited{RLIMIT_NPROC, "processes and threads of this user", "-u", "LimitNPROC", 1, 16, 128},
};

std::uint64_t read_limit(const Limited& limited, const ReadProcessLimit& read) {
  return limited.resource == RLIMIT_NPROC && ::geteuid() == 0 ? RLIM_INFINITY : read(limited.resource);
}

/// "ulimit -n is 64; raise it, or LimitNOFILE= in the systemd unit"
std::string remedy(const Limited& limited, std::uint64_t value) {
  return fmt::format("ulimit {} is {}; raise it, or raise {}= in the systemd unit", limited.flag,
                     value / limited.unit, limited.systemd);
}

/// The limits among `resources` that are set.
std::string remedies(std::initializer_list<int> resources, const ReadProcessLimit& read) {
  std::string text;
  for (const Limited& limited : limits) {
    if (std::ranges::find(resources, limited.resource) == resources.end()) continue;
    const std::uint64_t value = read_limit(limited, read);
    if (value != RLIM_INFINITY) text += (text.empty() ? " (" : "; ") + remedy(limited, value);
  }
  return text.empty() ? text : text + ')';
}

std::string message_of(int number) { return std::generic_category().message(number); }

}  // namespace

std::uint64_t process_limit(int resource) {
  rlimit limit{};
  return ::getrlimit(static_cast<__rlimit_resource_t>(resource), &limit) == 0 ? limit.rlim_cur
                                                                              : RLIM_INFINITY;
}

std::vector<LowLimit> low_process_limits(const ReadProcessLimit& read) {
  std::vector<LowLimit> low;
  for (const Limited& limited : limits) {
    const std::uint64_t value = read_limit(limited, read);
    if (value >= limited.enough) continue;
    const bool is_fatal = value < limited.least;
    const std::uint64_t enough = limited.enough / limited.unit;
    low.push_back(
        {fmt::format("the limit of {} is too low for a node{}: ulimit {} is {}; run ulimit {} {} before "
                     "starting the node, or set {}={}{} in the systemd unit",
                     limited.name, is_fatal ? "" : " with services and many clients", limited.flag,
                     value / limited.unit, limited.flag, enough, limited.systemd, enough,
                     limited.unit == kib ? "K" : ""),
         is_fatal});
  }
  return low;
}

std::string system_error_text(int number, const ReadProcessLimit& read) {
  if (number == ENFILE)
    return message_of(number) + " (the limit of the machine; raise it with sysctl fs.file-max)";
  return number == EMFILE ? message_of(number) + remedies({RLIMIT_NOFILE}, read) : message_of(number);
}

std::string exception_text(std::string_view what, const ReadProcessLimit& read) {
  const auto has = [what](std::string_view part) { return what.find(part) != what.npos; };
  if (has(message_of(EMFILE))) return std::string(what) + remedies({RLIMIT_NOFILE}, read);
  if (has(message_of(EAGAIN)) || has(message_of(ENOMEM)) || has("bad_alloc"))
    return "not enough memory or threads: " + std::string(what) +
           remedies({RLIMIT_AS, RLIMIT_DATA, RLIMIT_NPROC}, read);
  return std::string(what);
}

}  // namespace p2p
