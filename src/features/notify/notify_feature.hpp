// The feature `notify`: tells people about failed work and lasting problems (docs/guide/notifications.md).
#pragma once

#include "feature/notification_sink.hpp"
#include "notify/notify_context.hpp"

namespace p2p {

[[nodiscard]] Providing<NotificationSink> install_notify(NotifyContext& node, Loop& loop);

}  // namespace p2p
