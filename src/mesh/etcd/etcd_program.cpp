#include "etcd/etcd_program.hpp"

#include <charconv>
#include <cstdint>
#include <optional>
#include <ranges>

#include <fmt/format.h>
#include <unistd.h>

#include "base/time/clock.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {
namespace {

constexpr int oldest_etcd_minor = 4;  // the first with learners
constexpr std::size_t max_version_length = 16;
constexpr std::chrono::seconds etcd_version_timeout{5};

std::string_view leading_version(std::string_view text) {
  return text.substr(0, text.find_first_not_of("0123456789.")).substr(0, max_version_length);
}

/// None unless the major version is 3.
std::optional<int> etcd_minor(std::string_view version) {
  std::uint16_t minor = 0;
  if (!version.starts_with("3.") ||
      std::from_chars(version.data() + 2, version.data() + version.size(), minor).ec != std::errc())
    return std::nullopt;
  return minor;
}

}  // namespace

std::string find_etcd(std::string_view search_path) {
  for (const auto folder : std::views::split(search_path, ':'))
    if (std::string path = std::string(std::string_view(folder)) + "/etcd";
        !folder.empty() && path.starts_with('/') && ::access(path.c_str(), X_OK) == 0)
      return path;
  return {};
}

/// Debian's packages for other processors work, but etcd 3.4 asks for this confirmation.
std::vector<std::string> etcd_environment() {
#if defined(__aarch64__)
  return {"ETCD_UNSUPPORTED_ARCH=arm64"};
#else
  return {};
#endif
}

std::string etcd_version(const std::string& path) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  std::string output;
  const ChildSpec spec{.argv = {path, "--version"},
                       .environment = etcd_environment(),
                       .directory = "/",
                       .output_file = {},
                       .time_limit = etcd_version_timeout};
  const auto child = ChildProcess::start(loop, spec, [&](ChildResult result) {
    output = std::move(result.output);
    loop.stop();
  });
  if (child) loop.run();
  constexpr std::string_view label = "etcd Version: ";
  const std::size_t at = output.find(label);
  if (at == std::string::npos) return {};
  return std::string(leading_version(std::string_view(output).substr(at + label.size())));
}

std::string etcd_version_problem(std::string_view version, std::string_view of_writer,
                                 bool is_group_running) {
  version = leading_version(version);
  if (version.empty()) return "'etcd --version' prints no version; check that etcd is installed correctly";
  const std::optional<int> own = etcd_minor(version), other = etcd_minor(of_writer);
  if (!own || *own < oldest_etcd_minor)
    return fmt::format("etcd {} is not supported; install a version from 3.4 to 3.8", version);
  if (other && (*own > *other + 1 || *own < *other - (is_group_running ? 0 : 1)))
    return fmt::format("etcd {} cannot join the writer's etcd {}; install etcd 3.{}", version,
                       leading_version(of_writer), *other);
  return {};
}

}  // namespace p2p
