#include "framework/service_task.hpp"

#include <limits>

#include "base/secrets/known_secrets.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

/// The service's name in a subject such as "service:shop@worker-8002".
std::string service_of(const std::string& subject) {
  const std::size_t from = subject.find(':') + 1;
  return subject.substr(from, subject.find('@', from) - from);
}

}  // namespace

std::string exception_text(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const std::exception& exception) {
    const char* text = exception.what();
    return text == nullptr ? "an exception without a message" : masked_text(text);
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

std::string marked_exception_text(const std::exception_ptr& error) {
  bool is_marked = false;
  try {
    std::rethrow_exception(error);
  } catch (const Error& raised) {
    is_marked = is_unexpected(raised);
  } catch (const std::exception&) {
    is_marked = true;
  } catch (...) {
    is_marked = false;  // it has no text
  }
  return std::string(is_marked ? exception_heading : "") + exception_text(error);
}

ServiceTask::ServiceTask(CallRunner& runner, CallerPtr identity, std::string name)
    : runner_(runner), identity_(std::move(identity)), name_(std::move(name)) {
  done = &ServiceTask::ended;
  context_.caller = {identity_->subject, identity_->role, runner.node_id()};
  context_.service = identity_->subject;
  context_.deadline_ns = std::numeric_limits<std::int64_t>::max();
  runner_.task_names().set(context_, name_ + " of service " + service_of(identity_->subject));
}

ServiceTask::~ServiceTask() { runner_.task_names().remove(context_); }

void ServiceTask::start(Task<> task, OnEnd on_end) {
  task_ = std::move(task);
  on_end_ = std::move(on_end);
  task_.handle().promise().context = &context_;
  task_.handle().promise().completion = this;
  runner_.run_step(&context_, task_.handle());
}

void ServiceTask::ended(detail::Completion* completion) noexcept {
  auto& self = *static_cast<ServiceTask*>(completion);
  std::exception_ptr error = std::move(self.task_.handle().promise().error);
  self.task_.reset();
  OnEnd on_end = std::move(self.on_end_);
  on_end(std::move(error));
}

}  // namespace p2p
