// The receiver gets items and the result from the top of the loop, as from a link: it may resume a service, which may
// cancel this call or make the next one.
#include "bridge/own_copy_caller.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

OwnCopyCaller::OwnCopyCaller(Executor& home, RPCMethods& rpc, Value params, std::string client,
                             bool is_of_service)
    : home_(home), methods_(rpc), client_(std::move(client)) {
  request_.params = std::move(params);
  origin = is_of_service ? Origin::balanced_service_call : Origin::balanced_request;
}

std::uint64_t OwnCopyCaller::send(std::string_view /*node*/, const RemoteCall& call,
                                  RemoteListener& receiver) {
  receiver_ = &receiver;
  path_ = call.path;
  const std::string_view path = path_;
  request_.path = {path.substr(0, path.find('/')), path.substr(path.find('/') + 1)};
  request_.target = "local";
  request_.caller = call.caller;
  request_.options = call.options;
  wants_items = call.options.wants_items;
  if (call.options.wants_progress) listener = this;
  home_.post([self = shared_from_this(), deadline_ns = call.deadline_ns] { self->start(deadline_ns); });
  return 1;
}

void OwnCopyCaller::start(std::int64_t deadline_ns) {
  if (receiver_ == nullptr) return;
  self_ = shared_from_this();
  request_.options.timeout_ns =
      std::max<std::int64_t>(1, deadline_ns - home_.clock().now().time_since_epoch().count());
  methods_.call(std::move(request_), *this);
}

void OwnCopyCaller::cancel(std::uint64_t /*call*/, Stop why) {
  receiver_ = nullptr;
  home_.post([this, self = shared_from_this(), why] {
    if (self_ != nullptr) methods_.cancel(*this, why == Stop::timeout ? Errc::timeout : Errc::cancelled);
  });
}

void OwnCopyCaller::grant_items(std::uint64_t /*call*/, std::uint32_t items) {
  if (std::exchange(credit_, credit_ + items) == 0) items_ready();
}

void OwnCopyCaller::on_result(Result<Value> result) {
  home_.post([this, self = self_, result = std::move(result)]() mutable {
    if (RemoteListener* receiver = std::exchange(receiver_, nullptr))
      receiver->remote_ended(std::move(result), age_ns);
  });
  self_.reset();
}

void OwnCopyCaller::items_ready() {
  home_.post([this, self = shared_from_this()] {
    for (std::uint32_t taken = 0; receiver_ != nullptr && credit_ > 0; ++taken) {
      if (taken == initial_credit) return items_ready();  // the loop has other work too
      Value item;
      if (!methods_.take_item(*this, item)) return;
      --credit_;
      receiver_->remote_item(std::move(item));
    }
  });
}

void OwnCopyCaller::progressed(double value, std::string_view text) {
  if (receiver_ != nullptr) receiver_->remote_progress(value, text);
}

}  // namespace p2p
