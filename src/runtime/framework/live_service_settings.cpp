// Applies new settings to a service while it runs.
#include <algorithm>
#include <atomic>

#include "framework/event_handlers.hpp"
#include "framework/live_service.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_old_configs = 64;             // former ones that are kept readable
constexpr Duration side_loop_poll_interval{5'000'000};  // while calls end on other loops

}  // namespace

void LiveService::apply(ServiceSettings settings, std::function<void(std::optional<FailureReason>)> done) {
  std::swap(settings_.file, settings.file);  // used in messages
  std::optional<FailureReason> failure = check(settings.methods);
  std::swap(settings_.file, settings.file);
  if (!failure)
    failure = check_event_handlers(settings, instance_->object().declared_methods(), declared_public_);
  if (failure) return done(std::move(failure));
  if (settings.config == settings_.config) {
    use_settings(std::move(settings));
    return done(std::nullopt);
  }
  const auto limit = settings.start;
  runtime_.run(
      "config_changed", change_config(settings.config), limit,
      [this, settings = std::move(settings), done = std::move(done)](std::exception_ptr error) mutable {
        if (!error) {
          use_settings(std::move(settings));
          set_home_only(false);
          return done(std::nullopt);
        }
        const bool was_replaced = std::exchange(config_replaced_, false);
        if (was_replaced) replace_config(settings_.config);
        set_home_only(false);
        const std::string what =
            (was_replaced ? "config_changed() failed: "
                          : "the service's running calls on other threads did not end: ") +
            marked_exception_text(error);
        done(FailureReason{"config", what + "; the old settings remain in force", settings.file, 0, 0, {}});
      });
}

Task<> LiveService::change_config(Value config) {
  set_home_only(true);
  if (can_run_on_side_loops()) {
    const auto quiet = std::make_shared<bool>(false);
    quiesce_([quiet] { *quiet = true; });
    while (!*quiet || runs_on_side_loops()) co_await Sleep(runtime_, side_loop_poll_interval);
  }
  replace_config(std::move(config));
  config_replaced_ = true;
  co_await instance_->object().config_changed();
  config_replaced_ = false;
}

void LiveService::set_home_only(bool home_only) {
  generation_->set_home_only(home_only);
  for (const GenerationPtr& earlier : earlier_generations_) earlier->set_home_only(home_only);
}

bool LiveService::can_run_on_side_loops() const {
  return !dependencies_.side_runners.empty() &&
         std::ranges::any_of(generation_->methods(), &MethodEntry::threadsafe);
}

bool LiveService::runs_on_side_loops() const {
  const auto on_side_loop = [](const GenerationPtr& generation) {
    return generation->pins().sum_outside_home() != 0;
  };
  return on_side_loop(generation_) || std::ranges::any_of(earlier_generations_, on_side_loop);
}

void LiveService::use_settings(ServiceSettings settings) {
  const bool same_methods = settings.methods == settings_.methods;
  settings_ = std::move(settings);
  times_.start = settings_.start;
  times_.stop = settings_.stop;
  info_.domain = settings_.domain.empty() ? declared_domain_ : settings_.domain;
  instance_->object().info.domain = info_.domain;
  if (same_methods) return;
  // A generation that no snapshot holds and no call pins is never used again. The order of the checks
  // matters: a loop releases its snapshot after it has pinned.
  std::erase_if(earlier_generations_, [](const GenerationPtr& earlier) {
    if (earlier.use_count() > 1) return false;
    std::atomic_thread_fence(std::memory_order_acquire);
    return earlier->pins().sum() == 0;
  });
  GenerationPtr next = make_generation(settings_.methods, nullptr);
  next->share_limiters(*generation_);
  for (const MethodEntry* method : next->methods())
    if (method->limiter != nullptr) dependencies_.runner.admit_waiting(*method->limiter);
  earlier_generations_.push_back(std::exchange(generation_, std::move(next)));
}

/// The old value is kept, since a coroutine of the service may be reading it.
void LiveService::replace_config(Value config) {
  Value& place = instance_->object().config;
  old_configs_.push_back(std::move(place));
  if (old_configs_.size() > max_old_configs) old_configs_.erase(old_configs_.begin());
  place = std::move(config);
}

}  // namespace p2p
