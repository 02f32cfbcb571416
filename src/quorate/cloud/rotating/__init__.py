"""`rotate`: replaces secrets and CAs in a running cloud, in the stages of `quorate.credentials.rollover`.

choice     which secrets change, their effects, and what only the site can change
state      the rotation in progress, and its files in the state folder
procedure  takes the hosts through the stages
"""
