#include "channel/service_environment.hpp"

#include <algorithm>
#include <cstdlib>

#include <fcntl.h>

#include "base/files/file_io.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr int environment_descriptor = 3;
constexpr std::size_t max_environment_document = std::size_t{16} << 20, max_limit_reason = 1024;

void limit_open_files(std::int64_t most, ResourceLimits& limits) {
  rlimit files{};
  if (most <= 0 || ::getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max = std::min(files.rlim_max, static_cast<rlim_t>(most));
  limits[RLIMIT_NOFILE] = files;
}

}  // namespace

std::string ServiceEnvironment::limit_reason() const {
  return read_at(document.get(), document_size, max_limit_reason, "the service's environment").value_or("");
}

Result<ServiceEnvironment> enter_service(LoginUser& user) try {
  ServiceEnvironment service{.document = UniqueFd(environment_descriptor)};
  (void)::fcntl(environment_descriptor, F_SETFD, FD_CLOEXEC);
  const Result<std::string> text =
      read_at(environment_descriptor, 0, max_environment_document, "the service's environment");
  const Result<Value> document = text ? json::parse(*text, json::no_limits) : fail(text.error());
  if (!document) return fail(document.error());
  service.document_size = text->size();
  service.name = (*document)["service"].as_string();
  for (const Value& secret : (*document)["secrets"].as_array()) service.secrets.push_back(secret.as_string());
  if (const Value& folders = (*document)["temporary_folders"]; folders.is_array())
    for (const Value& folder : folders.as_array()) service.temporary_folders.push_back(folder.as_string());
  user.environment.clear();
  for (const auto& [name, value] : (*document)["variables"].as_object()) {
    user.environment.push_back(std::string(name) + '=' + value.as_string());
    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
    if (::setenv(std::string(name).c_str(), value.as_string().c_str(), 1) != 0)
      return system_failure(name, "setenv");
  }
  limit_open_files((*document)["open_files"].as_int(), user.limits);
  return service;
} catch (const Error& error) {
  return fail(Errc::unavailable, "the service's environment cannot be read: " + error.message());
}

}  // namespace p2p
