"""A client for p2p_admin clusters. See docs/guide/python-client.md.

    from p2p_client import Cluster
    with Cluster() as cluster:
        for result in cluster.run("uptime", role="worker"):
            print(result.node, result.exit_code, result.stdout)

The Ansible collection loads this package under another name, so its imports are relative, and it needs no package
that ansible-core lacks.
"""

from typing import TYPE_CHECKING

from .channel import Channel
from .cluster import Cluster
from .errors import (ClusterWarning, ConfigError, Conflict, ConnectionLost, Forbidden, InvalidParams, MethodFailed,
                     MethodNotFound, NodeNotFound, NotFound, OutcomeUnknown, P2PError, PartialFailure, ProtectedContext,
                     ProtocolError, Risk, RiskNotAccepted, Timeout, TooLarge, Unauthenticated, Unavailable, Unreachable,
                     UntrustedServer)
from .job_documents import Job, JobMachine, PackageRow, Plan
from .job_kinds import Command, Configure, FinishUpgrade, JobSpec, Patch, Reboot, Rollback, Runbook, Unit, Upgrade
from .parsers import Frame
from .results import CallResult, CopiedEntry, CopyResult, Facts, Node, Results, RunResult
from .rollouts import DeployedNode, Deployment, RecentDeployment, Release
from .runbooks import RunbookChange, SavedRunbook
from .service_data import DataTransfer
from .variables import VarChange, Variable

if TYPE_CHECKING:
    from .async_cluster import AsyncCluster
else:
    def __getattr__(name):
        """Importing asyncio takes longer than importing all the rest."""
        if name != "AsyncCluster":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from .async_cluster import AsyncCluster
        return AsyncCluster

__version__ = "2.0.0"
__all__ = [
    "AsyncCluster", "CallResult", "Channel", "Cluster", "ClusterWarning", "Command", "ConfigError", "Configure", "Conflict",
    "ConnectionLost", "CopiedEntry", "CopyResult", "DataTransfer", "DeployedNode", "Deployment", "Facts", "FinishUpgrade",
    "Forbidden", "Frame",
    "InvalidParams", "Job", "JobMachine", "JobSpec", "MethodFailed", "MethodNotFound", "Node", "NodeNotFound", "NotFound",
    "OutcomeUnknown", "P2PError", "PackageRow", "PartialFailure", "Patch", "Plan", "ProtectedContext", "ProtocolError", "Reboot",
    "RecentDeployment", "Release", "Results", "Risk", "RiskNotAccepted", "Rollback", "RunResult", "Runbook", "RunbookChange",
    "SavedRunbook", "Timeout", "TooLarge",
    "Unauthenticated", "Unavailable", "Unit", "Unreachable", "UntrustedServer", "Upgrade", "VarChange", "Variable"]
