"""A model of Cinder behind its client, with the states and refusals of release 2025.1."""

import uuid
from types import SimpleNamespace

from cinderclient import exceptions
from oslo_utils import timeutils


class Cinder:
    def __init__(self, machines):
        self.states, self.changed, self.rows = {}, {}, {}
        """The first two by volume. The rows are attachments."""
        step, self._step = machines.as_step, machines.step
        self.volumes = SimpleNamespace(
            get=self._volume,
            list=lambda search_opts: [
                self._volume(id_) for id_, it in self.states.items() if it == search_opts["status"]
            ],
            begin_detaching=step(self._begin_detaching),
            roll_detaching=step(lambda volume: self.states[volume] == "detaching" and self._set(volume, "in-use")),
        )
        self.attachments = SimpleNamespace(
            create=step(self._create),
            update=step(self._update),
            complete=step(self._complete),
            delete=step(self._delete),
            show=self._show,
            list=self._list,
        )

    def new(self):
        self._set(volume := str(uuid.uuid4()), "available")
        return volume

    def of(self, volume):
        return [each for each in self.rows.values() if each.volume_id == volume]

    def _set(self, volume, status):
        self.states[volume], self.changed[volume] = status, timeutils.utcnow().isoformat()

    def _volume(self, volume):
        attached = [each for each in self.of(volume) if each.status == "attached"]
        empty = ("availability_zone", "created_at", "name", "description", "volume_type", "snapshot_id", "multiattach")
        return SimpleNamespace(
            id=volume,
            status=self.states[volume],
            updated_at=self.changed[volume],
            size=1,
            **{"bootable": "false", "metadata": {}, **dict.fromkeys(empty)},
            attachments=[{"attachment_id": it.id, "server_id": it.server, "host_name": it.host} for it in attached],
        )

    def _begin_detaching(self, volume):
        if self.states[volume] != "in-use":
            raise exceptions.BadRequest(400, "the status must be in-use")
        self._set(volume, "detaching")

    def _create(self, volume, connector, server):
        is_own = self.states[volume] in ("in-use", "reserved") and any(it.server == server for it in self.of(volume))
        if self.states[volume] == "available":
            self._set(volume, "reserved")
        elif not is_own:
            raise exceptions.BadRequest(400, f"the status must be available, not {self.states[volume]}")
        id_ = str(uuid.uuid4())
        self.rows[id_] = SimpleNamespace(
            id=id_, volume_id=volume, server=server, host=None, status="reserved", connection={}
        )
        if connector:
            self._connect(self.rows[id_], connector)
        return self._show(id_).to_dict()

    def _update(self, id_, connector):
        others = self.of(self._row(id_).volume_id)
        if others[1:] and any(each.connection for each in others):
            raise exceptions.BadRequest(400, "duplicate connectors detected")
        self._connect(self.rows[id_], connector)
        return self._show(id_)

    def _connect(self, row, connector):
        row.host, row.status = connector["host"], "attaching"
        self._set(row.volume_id, "attaching")
        self._step("Cinder stores the connection")  # the API does that, after cinder-volume has done the rest
        row.connection = {"driver_volume_type": "iscsi", "for": row.host}

    def _complete(self, id_):
        self._row(id_).status = "attached"
        self._set(self.rows[id_].volume_id, "in-use")

    def _delete(self, id_):
        volume = self.rows.pop(self._row(id_).id).volume_id
        left = {each.status for each in self.of(volume)}
        states = {"attached": "in-use", "attaching": "attaching", "reserved": "reserved"}
        self._set(volume, next((states[each] for each in states if each in left), "available"))

    def _row(self, id_):
        if id_ not in self.rows:
            raise exceptions.NotFound(404)
        return self.rows[id_]

    def _show(self, id_):
        row = self._row(id_)
        return SimpleNamespace(**vars(row), to_dict=lambda: {"id": id_, "connection_info": dict(row.connection)})

    def _list(self, search_opts):
        own = (each for each in self.rows.values() if each.server == search_opts["instance_id"])
        return [self._show(each.id) for each in own if search_opts.get("volume_id") in (None, each.volume_id)]
