// How the start of a node reports its progress, before there is a log.
#pragma once

#include <functional>
#include <string>

namespace p2p {

/// Shows a message to whoever has started the node. The text includes its line end.
using PrintMessage = std::function<void(const std::string& text)>;

}  // namespace p2p
