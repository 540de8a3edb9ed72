#include "data_archive/set_aside_watch.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "base/threads/pool_job.hpp"
#include "launcher/set_aside.hpp"
#include "model/method_path.hpp"

namespace p2p {

struct SetAsideWatch::Place {
  std::string service, path;
  std::vector<launcher::FileSet> sets;  ///< the oldest first; never empty
};

namespace {

constexpr std::chrono::seconds set_aside_look_interval{5};
constexpr std::chrono::hours set_is_reported_for{7 * 24};

/// `suffix` follows the service's name in the names of the places.
void add_places(std::vector<SetAsideWatch::Place>& places, const std::filesystem::path& root,
                const std::string& suffix) {
  std::error_code error;
  const std::filesystem::path whole = std::filesystem::absolute(root, error).lexically_normal();
  for (std::filesystem::directory_iterator entry(whole, error), end; !error && entry != end;
       entry.increment(error)) {
    std::string name = entry->path().filename();
    if (!name.ends_with(suffix)) continue;
    name.resize(name.size() - suffix.size());
    std::vector<launcher::FileSet> sets = launcher::list_sets(entry->path());
    if (is_service_name(name) && !sets.empty()) places.push_back({name, entry->path(), std::move(sets)});
  }
}

std::string describe_set(const launcher::FileSet& set) {
  std::string kept = fmt::format("{}, now in {}", set.names, set.files.native());
  const std::string dropped = "the limit on such files has deleted " + set.dropped;
  if (set.dropped.empty()) return kept;
  return set.names.empty() ? dropped : kept + "; " + dropped;
}

/// The latest set often has only what a service creates at each start, so the largest is named too.
std::string describe_place(const SetAsideWatch::Place& place) {
  const launcher::FileSet& largest = *std::ranges::max_element(place.sets, {}, &launcher::FileSet::bytes);
  std::string text = describe_set(place.sets.back());
  if (&largest != &place.sets.back() && !largest.names.empty())
    text += fmt::format("; the largest earlier set has {}, in {}", largest.names, largest.files.native());
  return text;
}

}  // namespace

void SetAsideWatch::tick() {
  if (node_.clock.now() < next_look_) return;
  next_look_ = Instant::max();
  const auto look = [state = node_.state.path(), services = std::filesystem::path(node_.config.services_dir),
                     port = std::filesystem::path(node_.home).filename().native()] {
    std::vector<Place> places;
    add_places(places, launcher::set_aside_root, '@' + port);
    add_places(places, state / launcher::set_aside_in_state, "");
    add_places(places, services / launcher::set_aside_in_services, "");
    return places;
  };
  run_on_pool(node_.loop, alive_, look, [this](const std::vector<Place>& places) {
    next_look_ = node_.clock.now() + set_aside_look_interval;
    report(places);
  });
}

void SetAsideWatch::report(const std::vector<Place>& places) {
  const auto since = (node_.clock.wall() - set_is_reported_for).time_since_epoch();
  const auto is_recent = [since](const launcher::FileSet& set) {
    return std::chrono::nanoseconds(set.time) > since;
  };
  const auto logged_before = std::exchange(logged_, {});
  problems_.clear();
  for (const Place& place : places) {
    const auto problem = [&place](const std::string& files) {
      return make_problem(ProblemCode::files_set_aside, {place.service, files, place.path});
    };
    for (const launcher::FileSet& set : place.sets)
      if (is_recent(set) && !logged_before.contains(*logged_.emplace(set.files, set.time).first))
        node_.log.warn("Data", "{}", problem(describe_set(set)).reason);
    if (is_recent(place.sets.back())) problems_.push_back(problem(describe_place(place)));
  }
}

}  // namespace p2p
