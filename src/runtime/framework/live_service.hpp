// LiveService: one generation of a service, from the loaded object to unloaded code.
//
//   prepare     makes a Generation of the object's methods; parses and checks their defaults
//   initialize  runs the object's initialize() within a time limit; there are no calls yet
//   retire      the registry no longer sends calls here: waits for running ones, ends the background
//               tasks, runs cleanup(), waits until no stack can hold its code, and unloads it
//
// What does not end in time stays mapped for good, because unmapping code in use would crash the node.
//
// Threads:  the main loop.
// Lifetime: until `retire` has reported the end; forever if the service leaked.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "framework/failure_reason.hpp"
#include "framework/service_instance.hpp"
#include "framework/service_runtime.hpp"
#include "framework/service_settings.hpp"
#include "framework/start_limits.hpp"

namespace p2p {

/// Time limits for the steps of a service's life.
struct ServiceTimeouts {
  std::chrono::milliseconds start{30'000};  ///< initialize(); beyond it the start has failed
  std::chrono::milliseconds stop{10'000};   ///< cleanup(), and background tasks after they were cancelled
  std::chrono::milliseconds drain{30'000};  ///< calls on an old generation, unless their timeout is longer
  std::chrono::milliseconds after_cancel{
      10'000};  ///< for cancelled calls to end; after it the code stays mapped
};

class LiveService {
 public:
  enum class End {
    unloaded,
    mapped,  ///< the object is destroyed, but the dynamic loader keeps its code
    leaked,  ///< may still run: neither it nor this object may be destroyed
    halted   ///< nothing of it runs; object and code are kept, as `halt` promises
  };
  /// Runs `job` once every loop has passed a quiet point. It does not wait for pool threads: their jobs for a
  /// service are counted (ServiceRuntime::blocking_jobs).
  using Quiesce = std::function<void(Job job)>;

  LiveService(ServiceDependencies& dependencies, std::unique_ptr<ServiceInstance> instance,
              std::uint64_t number, ServiceSettings settings, Quiesce quiesce, ServiceTimeouts times = {});
  LiveService(const LiveService&) = delete;
  LiveService& operator=(const LiveService&) = delete;
  ~LiveService();

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] ServiceInstance& instance() { return *instance_; }
  [[nodiscard]] const GenerationPtr& generation() const { return generation_; }
  [[nodiscard]] const ServiceRuntime& runtime() const { return runtime_; }
  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] const ServiceInfo& info() const { return info_; }
  [[nodiscard]] const ServiceSettings& settings() const { return settings_; }

  /// Null unless it is a program.
  [[nodiscard]] const ProgramSettings* program() const {
    return settings_.process.program ? &*settings_.process.program : nullptr;
  }
  /// The program gets no new requests. `retire` waits until the returned time, which is infinite until the caller sets it.
  /// The pointer expires with this object.
  [[nodiscard]] std::weak_ptr<Instant> unlist();
  [[nodiscard]] bool is_unlisted() const noexcept { return linger_end_ != nullptr; }
  [[nodiscard]] bool is_lingering() const { return is_unlisted() && executor_.clock().now() < *linger_end_; }
  /// Undoes `retire` and `unlist` for a program that still lingers. False when it is too late.
  [[nodiscard]] bool resume();
  /// For a program, before `initialize`.
  void set_start_limit(const StartLimit& limit);
  /// Why `initialize` has failed, if it was interrupted: Stop::timeout or Stop::cancelled.
  [[nodiscard]] std::optional<Stop> interruption() const noexcept { return interruption_; }
  /// As in ServiceInstance.
  void precheck(std::uint16_t own_port, std::function<void(std::optional<FailureReason>)> done);

  /// Calls that run now, and how many of them are streams of the home loop.
  [[nodiscard]] std::int64_t running_calls() const;
  [[nodiscard]] std::int64_t running_streams() const;
  /// Timer name -> failures in a row, for the timers whose last run has failed.
  [[nodiscard]] std::map<std::string, std::int64_t> timer_failures() const {
    return runtime_.timer_failures().counts();
  }
  [[nodiscard]] BackgroundReport background() const {
    const BackgroundReport* const of_process = instance_->background();
    return of_process != nullptr ? *of_process : runtime_.background();
  }

  /// While timers are held, none of them begins a run. A run that was due meanwhile begins afterwards.
  void hold_timers(bool held);
  /// Whether timers are held, but a run that began earlier may still be in progress.
  [[nodiscard]] bool is_finishing_timers() const;

  /// Sets `config` on the object before its methods are read.
  [[nodiscard]] std::optional<FailureReason> prepare();
  /// Gets why the service must not start, or an empty text, in a later turn and within a bounded time.
  using Admitted = std::function<void(const std::string& obstacle)>;
  using Admission = std::function<void(Admitted done)>;
  /// `done` gets the failure, or nothing. With an `admission`, initialize() runs only if that agrees.
  void initialize(std::function<void(std::optional<FailureReason>)> done, const Admission& admission = {});
  /// Runs when its process did not stop within `timeouts.stop`, and is killed.
  std::function<void()> on_killed;
  /// Cancels initialize() if it runs; its `done` then gets a failure.
  void cancel_initialize();
  /// `cleanup` is false for an object whose initialize() failed. `done` may destroy this object if it was
  /// unloaded.
  void retire(bool cleanup, std::function<void(End)> done);
  /// The same with cleanup(), but without unloading the code. Afterwards either `retire` it or `release` its
  /// instance.
  void halt(std::function<void(End)> done);
  /// The node is stopping: running calls no longer get their whole timeout.
  void limit_drain() noexcept { is_drain_limited_ = true; }
  /// The instance of a halted service; this object must not be used afterwards.
  [[nodiscard]] std::unique_ptr<ServiceInstance> release() { return std::move(instance_); }

  /// Applies new settings while the service runs. When `config` differs, config_changed() runs first, and the
  /// other settings apply only if it succeeds; on failure nothing changes and `done` gets the reason. Only
  /// one change at a time. `enabled`, `entry`, `build` and `role` are ignored here.
  ///
  /// Methods on side loops may read `config`. So before it changes their calls there must end, and until
  /// config_changed() has ended new ones run on the home loop.
  void apply(ServiceSettings settings, std::function<void(std::optional<FailureReason>)> done);

 private:
  [[nodiscard]] std::optional<FailureReason> check(const MethodOverrides& overrides) const;
  [[nodiscard]] GenerationPtr make_generation(const MethodOverrides& overrides,
                                              std::vector<std::string>* rejected);
  void use_settings(ServiceSettings settings);
  void replace_config(Value config);
  Task<> change_config(Value config);
  void set_home_only(bool home_only);
  [[nodiscard]] bool can_run_on_side_loops() const;
  [[nodiscard]] bool runs_on_side_loops() const;
  void run_initialize();
  void abort_start(Stop why, std::string message);
  void finish_initialize(std::optional<FailureReason> failure);
  void wait_for_calls(Instant since);
  [[nodiscard]] bool has_live_calls(Generation& generation, std::chrono::nanoseconds waited) const;
  void cancel_calls(Instant leave_at);
  void cancel_calls_of(const GenerationPtr& generation);
  void end_tasks();
  void run_cleanup();
  void unload(Instant leave_at);
  void finish_unload();
  void wait_for_threads(Instant leave_at);
  void leak(const std::string& why);
  void start_time_limit(std::chrono::milliseconds time, std::function<void()> on_expired);
  void stop_time_limit();

  ServiceDependencies& dependencies_;
  Executor& executor_;
  std::unique_ptr<ServiceInstance> instance_;
  std::string name_;
  std::uint64_t number_;
  ServiceTimeouts times_;
  Quiesce quiesce_;
  ServiceRuntime runtime_;
  ServiceSettings settings_;
  GenerationPtr generation_;
  std::vector<GenerationPtr> earlier_generations_;  // of the same object, before its overrides changed
  std::vector<Value> old_configs_;                  // former values, which a coroutine may still read
  bool config_replaced_ = false;                    // set while a change is being applied
  std::vector<bool> declared_public_;               // as declared in the code, by the method's index
  std::string declared_domain_;
  ServiceInfo info_;
  std::unique_ptr<ServiceTask> task_;
  std::function<void(std::optional<FailureReason>)> on_initialized_;
  std::function<void(End)> on_retired_;
  Executor::TimerId limit_timer_ = 0, linger_timer_ = 0;
  std::shared_ptr<Instant> linger_end_;
  std::shared_ptr<void> admitting_;  // while the answer of an Admission is awaited
  std::string abort_reason_;         // why initialize() was cancelled
  std::optional<Stop> interruption_;
  bool is_drain_limited_ = false, is_cleanup_late_ = false;
  bool starting_ = false, needs_cleanup_ = true, keep_loaded_ = false, leaked_ = false;
};

}  // namespace p2p
