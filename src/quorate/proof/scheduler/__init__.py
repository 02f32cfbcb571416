"""Predictions from Pacemaker's own scheduler. Pure, except for `simulation`, which runs `crm_simulate`.

failures     the effect of each failure on the services: `Scheduler`
effects      what a failure does to each service
blocked      resources that keep running, but wait for quorum or fencing
prediction   a failure, and the predicted reaction of the cluster
program      finds crm_simulate on this machine
changes      the effect of planned changes, and of a node's return
returning    which services the return of each node interrupts
simulation   runs crm_simulate on a CIB until the cluster is stable
transition   applies a transition of the scheduler to a CIB
editing      small changes of a CIB's XML
questions    asks about a failure with as few resources as possible
bystanders   replaces resources that stay where they are by placeholders
parts        divides a cluster into parts that the scheduler handles independently
healthy      the CIB of the cluster in a healthy state
joining      the state of a node that has just joined
coordinator  the designated controller, which rules may evaluate
recorded     the CIB of the cluster in its recorded state
tickets      resources that wait for a ticket
votes        whether the remaining nodes have quorum
scores       the scheduler's scores, and the state that they are based on
why          explains where a resource runs, or why it is stopped
steps        a transition as the steps of a recovery, with their order
"""

from quorate.proof.scheduler.failures import Scheduler
from quorate.proof.scheduler.prediction import Effect, Failure, Prediction
from quorate.proof.scheduler.simulation import MissingProgram, Running, Unpredictable

__all__ = ["Effect", "Failure", "MissingProgram", "Prediction", "Running", "Scheduler", "Unpredictable"]
