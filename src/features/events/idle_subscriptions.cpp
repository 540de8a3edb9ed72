#include "events/idle_subscriptions.hpp"

#include <cerrno>

#include <fcntl.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds idle_read_interval{5};

IdleSubscriptions::Events read_subscriptions(const std::string& services_dir, const std::string& folder) {
  const std::string path = services_dir + '/' + folder + '/' + std::string(service_toml_name);
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY));
  if (file.get() < 0) return errno == ENOENT ? IdleSubscriptions::Events(std::in_place) : std::nullopt;
  const Result<std::string> text = read_at(file.get(), 0, service_toml_limit + 1, path);
  if (!text || text->size() > service_toml_limit) return std::nullopt;
  const auto settings = read_service_toml(folder, *text);
  if (!settings) return std::nullopt;
  std::vector<std::string> events;
  for (const auto& [event, method] : settings->events) events.push_back(event);
  return events;
}

}  // namespace

void IdleSubscriptions::follow(const std::set<std::string>& folders) {
  std::erase_if(by_folder_, [&](const auto& each) { return !folders.contains(each.first); });
  const bool has_all = by_folder_.size() == folders.size();
  if (folders.empty() || is_reading_ || (has_all && loop_.clock().now() < next_read_)) return;
  next_read_ = loop_.clock().now() + idle_read_interval;
  is_reading_ =
      loop_.run_blocking([&loop = loop_, alive = std::weak_ptr(alive_), dir = services_dir_, folders] {
        std::map<std::string, Events> read;
        for (const std::string& folder : folders) read[folder] = read_subscriptions(dir, folder);
        loop.post([alive, found = std::move(read)] {
          const auto owner = alive.lock();
          if (owner == nullptr) return;
          IdleSubscriptions& self = **owner;
          self.is_reading_ = false;
          if (std::exchange(self.by_folder_, found) != found) self.changed_();
        });
      });
}

IdleSubscriptions::Events IdleSubscriptions::of(const std::string& folder) const {
  const auto found = by_folder_.find(folder);
  return found == by_folder_.end() ? std::nullopt : found->second;
}

}  // namespace p2p
